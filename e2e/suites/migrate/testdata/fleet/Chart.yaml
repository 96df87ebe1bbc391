apiVersion: v2
name: fleet
version: 0.16.0
description: Test fixture with the object names and immutable fields of the upstream chart
