package page

import "sync"

// maxOutcomes is how many forms are remembered. An older one that is sent again meets the check of its preview.
const maxOutcomes = 64

// sentForm is the same for a form that a double click or a reload sends again.
type sentForm struct{ session, address, fields string }

// outcomes remembers what the newest forms have done. The zero value is ready to use.
type outcomes struct {
	mu     sync.Mutex
	byForm map[sentForm]func() outcome
	order  []sentForm // the oldest first
}

// once returns the outcome of a form. Only its first sending acts, and later ones wait for that.
func (o *outcomes) once(form sentForm, act func() outcome) outcome { return o.first(form, act)() }

func (o *outcomes) first(form sentForm, act func() outcome) func() outcome {
	o.mu.Lock()
	defer o.mu.Unlock()
	if known, isRepeated := o.byForm[form]; isRepeated {
		return known
	}

	if o.byForm == nil {
		o.byForm = map[sentForm]func() outcome{}
	}
	if len(o.order) == maxOutcomes {
		delete(o.byForm, o.order[0])
		o.order = o.order[1:]
	}

	o.byForm[form] = sync.OnceValue(act)
	o.order = append(o.order, form)
	return o.byForm[form]
}
