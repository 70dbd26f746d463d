// SPDX-License-Identifier: Apache-2.0
using Swarm.Overload.Host;

namespace Swarm.EndToEnd.Tests.Overload;

/// <summary>One attempt at a request, one term of a key or leader-only work, or one acquisition of a lock.</summary>
internal sealed class Hold(LabEvent start)
{
    public string Resource => start.Name;

    /// <summary>Gets the part of <see cref="Resource"/> before the slash, for example <c>key</c>.</summary>
    public string Kind { get; } = start.Name.Split('/')[0];

    public long FencingToken => start.Number;

    /// <summary>Gets the checkpoint that a key has read, or the position of a request in its group.</summary>
    public long Value => start.Value;

    public string Group => start.Text;

    public int Host => start.Host;

    public double Start => start.Time;

    /// <summary>Gets or sets when the token was canceled or the work completed, whichever came first.</summary>
    public double Stop { get; set; } = double.PositiveInfinity;

    public bool IsRunning => double.IsPositiveInfinity(Stop);

    public override string ToString() => $"{Resource} with token {FencingToken} on host {Host}";
}

/// <summary>The events from all hosts in one test.</summary>
internal sealed class History
{
    private readonly List<Hold> _holds = [];
    private readonly Dictionary<(int Host, string Resource, long FencingToken), Hold> _open = [];
    private readonly HashSet<string> _succeeded = [];
    private readonly Dictionary<EventKind, List<LabEvent>> _events = Enum.GetValues<EventKind>()
        .ToDictionary(static kind => kind, static _ => new List<LabEvent>());

    public IReadOnlyList<Hold> Holds => _holds;

    /// <summary>Gets when the fault began, or 0 if it hasn't yet.</summary>
    public double FaultTime => Of(EventKind.Fault) is [var fault, ..] ? fault.Time : 0;

    /// <summary>Gets the host with the highest term.</summary>
    public int Leader => Of(EventKind.Leader).MaxBy(static e => e.Number)!.Host;

    public IReadOnlyList<LabEvent> Of(EventKind kind) => _events[kind];

    public IEnumerable<LabEvent> SinceFault(EventKind kind) => Of(kind).Where(e => e.Time >= FaultTime);

    public bool HasSucceeded(string resource) => _succeeded.Contains(resource);

    /// <summary>Gets the acknowledged requests that were enqueued after a given time and have succeeded.</summary>
    public IEnumerable<LabEvent> CompletedRequests(double after) =>
        Of(EventKind.Enqueued).Where(e => e.Time > after && HasSucceeded(e.Name));

    /// <summary>Gets the resources that have a hold with an uncanceled token.</summary>
    public HashSet<string> Running(string kind) =>
        [.. _open.Values.Where(hold => hold.IsRunning && hold.Kind == kind).Select(static hold => hold.Resource)];

    public void Add(IEnumerable<LabEvent> events)
    {
        foreach (LabEvent e in events.OrderBy(static e => e.Time))
        {
            _events[e.Kind].Add(e);
            Apply(e);
        }
    }

    private void Apply(LabEvent e)
    {
        switch (e.Kind)
        {
            case EventKind.Start:
                var started = new Hold(e);
                _holds.Add(started);
                _open[(e.Host, e.Name, e.Number)] = started;
                break;
            case EventKind.Succeed:
                _succeeded.Add(e.Name);
                Stop((e.Host, e.Name, e.Number), e.Time);
                break;
            case EventKind.Cancel or EventKind.Abort:
                Stop((e.Host, e.Name, e.Number), e.Time);
                break;
            case EventKind.Exit:
                _open.Keys.Where(key => key.Host == e.Host).ToList().ForEach(key => Stop(key, e.Time));
                break;
        }
    }

    private void Stop((int Host, string Resource, long FencingToken) key, double time)
    {
        if (_open.Remove(key, out Hold? hold))
        {
            hold.Stop = time;
        }
    }
}
