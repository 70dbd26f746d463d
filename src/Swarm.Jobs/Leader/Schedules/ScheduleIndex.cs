// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Manager;

namespace Swarm.Jobs;

/// <summary>Tracks which of a queue's schedules the controller must check, and when. Not thread-safe.</summary>
internal sealed class ScheduleIndex
{
    private static readonly Comparer<(DateTimeOffset Due, string Id)> ByDue = Comparer<(DateTimeOffset Due, string Id)>.Create(
        static (a, b) => a.Due != b.Due ? a.Due.CompareTo(b.Due) : string.CompareOrdinal(a.Id, b.Id)
    );

    private readonly Dictionary<string, DateTimeOffset?> _dueById = new(StringComparer.Ordinal);
    private readonly SortedSet<(DateTimeOffset Due, string Id)> _due = new(ByDue);
    private readonly SortedDictionary<string, string> _problems = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _openJobs = new(StringComparer.Ordinal);

    public int Count => _dueById.Count;

    /// <summary>Gets the ids of the schedules to check, some of which may have been removed.</summary>
    public WorkQueue<string> Changed { get; } = new();

    /// <summary>Gets the schedules that hosts have declared in code, by id.</summary>
    public SortedDictionary<string, JobSchedule> Declared { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets or sets the state of the job kind for which the declared schedules were last planned.</summary>
    public (bool IsPaused, bool HasHost) PlannedFor { get; set; }

    public DateTimeOffset? NextDue => _due.Count == 0 ? null : _due.Min.Due;

    /// <summary>Gets the schedules with an upcoming occurrence, earliest first.</summary>
    public IEnumerable<(DateTimeOffset Due, string Id)> Due => _due;

    public bool Contains(string id) => _dueById.ContainsKey(id);

    public int CountOpenJobs(string id) => _openJobs.GetValueOrDefault(id);

    /// <summary>Describes the first problem, or returns an empty string if there is none.</summary>
    public string DescribeProblems()
    {
        if (_problems.Count == 0)
        {
            return "";
        }

        (string id, string problem) = _problems.First();
        return $"the schedule '{id}'{(_problems.Count > 1 ? $" (and {_problems.Count - 1} more)" : "")}: {UntrustedText.Sanitize(problem)}";
    }

    public void Add(JobSchedule schedule)
    {
        _dueById.Add(schedule.Id, null);
        Changed.Add(schedule.Id);
        if (schedule.IsDeclared)
        {
            Declared.Add(schedule.Id, schedule);
        }

        if (schedule.Status.Problem.Length > 0)
        {
            _problems.Add(schedule.Id, schedule.Status.Problem);
        }
    }

    public void Remove(string id)
    {
        SetDue(id, null);
        _dueById.Remove(id);
        _problems.Remove(id);
        Declared.Remove(id);
    }

    public void SetDue(string id, DateTimeOffset? due)
    {
        if (_dueById[id] is { } before)
        {
            _due.Remove((before, id));
        }

        _dueById[id] = due;
        if (due is { } next)
        {
            _due.Add((next, id));
        }
    }

    /// <summary>Moves due schedules to <see cref="Changed"/> until it reaches the given length.</summary>
    public void TakeDue(DateTimeOffset now, int length)
    {
        while (Changed.Count < length && NextDue <= now)
        {
            string id = _due.Min.Id;
            SetDue(id, null);
            Changed.Add(id);
        }
    }

    /// <summary>Updates the counts when a job is added (1) or removed (-1).</summary>
    public void CountJob(ClaimEntry job, int sign)
    {
        if (job.ScheduleId is not { } id)
        {
            return;
        }

        Changed.Add(id);
        if (job.IsOpen)
        {
            _openJobs[id] = CountOpenJobs(id) + sign;
            if (_openJobs[id] == 0)
            {
                _openJobs.Remove(id);
            }
        }
    }
}
