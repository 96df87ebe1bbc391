package schedule

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"
	_ "time/tzdata" // the image has no time zone files

	"github.com/reugn/go-quartz/quartz"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

const (
	maxExpression = 512
	day           = 24 * time.Hour
	// searchedDays covers the longest gap between leap days.
	searchedDays = 8 * 366
	// sampledIntervals is how many intervals between starts are compared with the duration.
	sampledIntervals = 64
)

// window is a recurring period.
type window struct {
	// times fires daily at the scheduled times, days at noon on the scheduled days, and years at every noon of the scheduled
	// years. All work on wall-clock times, represented as UTC. nextStart handles the time zone.
	times, days, years *quartz.CronTrigger
	duration           time.Duration
	location           *time.Location
}

func parseWindow(s *fleet.Schedule) (w window, err error) {
	if len(s.Spec.Schedule) > maxExpression {
		return w, fmt.Errorf("spec.schedule is longer than %d characters: use ranges or several Schedules", maxExpression)
	}
	if err := w.parseCron(s.Spec.Schedule); err != nil {
		return w, fmt.Errorf(`spec.schedule: %w; use six fields, starting with seconds, such as "0 0 22 * * MON-FRI"`, err)
	}
	if w.location, err = time.LoadLocation(s.Spec.Location); err != nil {
		return w, fmt.Errorf("spec.location: unknown time zone %.64q: use an IANA name such as Europe/Berlin", s.Spec.Location)
	}
	if w.duration = s.Spec.Duration.Duration; w.duration <= 0 {
		return w, errors.New("spec.duration must be positive, such as 2h")
	}
	// Sampling from a fixed time keeps the Schedule's validity from changing by itself.
	start := w.nextWall(s.CreationTimestamp.Time)
	for range sampledIntervals {
		next := w.nextWall(start)
		if start.IsZero() || next.IsZero() || next.Sub(start) > w.duration {
			return w, nil
		}
		start = next
	}
	return w, fmt.Errorf("spec.duration %s is too long: it must be shorter than the time between two starts", w.duration)
}

var macros = map[string]string{
	"@yearly": "0 0 0 1 1 *", "@monthly": "0 0 0 1 * *", "@weekly": "0 0 0 * * SUN", "@daily": "0 0 0 * * *", "@hourly": "0 0 * * * *",
}

func (w *window) parseCron(expression string) (err error) {
	fields := strings.Fields(cmp.Or(macros[strings.TrimSpace(expression)], expression))
	switch {
	case len(fields) < 6:
		return errors.New("too few fields")
	case len(fields) > len(fieldNames):
		return errors.New("too many fields")
	}
	if err := checkValues(fields); err != nil {
		return err
	}
	if w.times, err = quartz.NewCronTrigger(strings.Join(fields[:3], " ") + " * * *"); err != nil {
		return err
	}
	if w.days, err = quartz.NewCronTrigger("0 0 12 " + strings.Join(fields[3:6], " ")); err != nil {
		return err
	}
	// The year is separate because the library overflows the stack if the day does not exist in it, as with "2 MON#5 2027".
	w.years, err = quartz.NewCronTrigger("0 0 12 * * * " + strings.Join(fields[6:], " "))
	return err
}

var fieldNames = []string{"second", "minute", "hour", "day of month", "month", "day of week", "year"}

// checkValues checks each item of a list on its own. Inside a list, the library accepts values that are out of range, and
// later ignores them or panics.
func checkValues(fields []string) error {
	for i, field := range fields {
		for item := range strings.SplitSeq(field, ",") {
			alone := strings.Fields("* * * * * * *")
			alone[i] = item
			if _, err := quartz.NewCronTrigger(strings.Join(alone, " ")); item == "" || err != nil {
				return fmt.Errorf("%.32q is not a valid %s", item, fieldNames[i])
			}
		}
	}
	return nil
}

// nextWall returns the first matching wall-clock time after the given one, or zero.
func (w window) nextWall(after time.Time) time.Time {
	// The library's own search invents and skips dates around the end of short months, so it is asked about one day at a time.
	for range searchedDays {
		next := fireTime(w.times, after)
		midnight := next.Truncate(day)
		noon := fireTime(w.days, midnight)
		if next.IsZero() || noon.IsZero() {
			break
		}
		if noon.Equal(midnight.Add(day/2)) && noon.Equal(fireTime(w.years, midnight)) {
			return next
		}
		after = midnight.Add(day - time.Second)
	}
	return time.Time{}
}

func fireTime(trigger *quartz.CronTrigger, after time.Time) time.Time {
	next, err := trigger.NextFireTime(max(after.Unix(), 0) * int64(time.Second))
	if err != nil || !time.Unix(0, next).After(after) {
		return time.Time{}
	}
	return time.Unix(0, next).UTC()
}

// nextStart returns the first start after the given time, or zero. As in cron, a start that daylight saving skips happens
// when the clocks change, a start that it repeats happens once, and hourly schedules continue every hour.
func (w window) nextStart(after time.Time) time.Time {
	from := after.Truncate(time.Second).Add(time.Second)
	for {
		zoneStart, zoneEnd := from.In(w.location).ZoneBounds()
		offset := w.offset(from)
		shift := offset - w.offset(zoneStart.Add(-time.Second))
		if from.Equal(zoneStart) && shift > 0 {
			skipped := w.nextWall(from.Add(offset - shift - time.Second))
			if !skipped.IsZero() && skipped.Before(from.Add(offset)) && !w.isHourly(skipped) {
				return from.UTC()
			}
		}
		wall := w.nextWall(from.Add(offset - time.Second))
		start := wall.Add(-offset)
		switch repeatedUntil := zoneStart.Add(-shift); {
		case wall.IsZero():
			return wall
		case zoneEnd.After(from) && !start.Before(zoneEnd):
			from = zoneEnd
		case !zoneEnd.IsZero() && !zoneEnd.After(from) && start.Sub(from) > time.Hour:
			from = from.Add(time.Hour) // ZoneBounds can end a day early on December 31 of a leap year
		case start.Before(repeatedUntil) && !w.isHourly(wall):
			from = repeatedUntil
		default:
			return start
		}
	}
}

func (w window) offset(at time.Time) time.Duration {
	_, seconds := at.In(w.location).Zone()
	return time.Duration(seconds) * time.Second
}

func (w window) isHourly(wall time.Time) bool {
	matches := func(t time.Time) bool { return w.nextWall(t.Add(-time.Second)).Equal(t) }
	return matches(wall.Add(-time.Hour)) && matches(wall.Add(time.Hour))
}
