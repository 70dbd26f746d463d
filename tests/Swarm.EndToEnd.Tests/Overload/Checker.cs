// SPDX-License-Identifier: Apache-2.0
using Swarm.Overload.Host;

namespace Swarm.EndToEnd.Tests.Overload;

internal enum Violation
{
    TwoOwners,
    TokenWentBack,
    TokenReused,
    GroupOrder,
    CheckpointLost,
    RequestLost,
    TwoOwnersAfterPause,
    LeaseLost,
    Election,
    KeyRestarted,
    NoNewLeader,
    NoProgress,
    JobRepeated,
    JobStalled,
    LockStalled,
    KeyStranded,
    BroadcastMissed,
}

internal sealed record Finding(Violation Violation, string Text);

/// <summary>Checks a history against the guarantees. Each method returns the violations of one rule or set of rules.</summary>
internal static class Checker
{
    private const int LeaseLostEvent = 42;

    // After a pause, a host takes a moment to notice that its lease has expired.
    private const double SecondsToWakeUp = 2;

    /// <summary>Checks the rules that must hold under any fault. The queue must have had time to drain.</summary>
    public static IEnumerable<Finding> Safety(History history) =>
        [.. TwoOwners(history), .. ReusedTokens(history), .. GroupOrder(history), .. LostCheckpoints(history), .. LostRequests(history)];

    /// <summary>Checks that the cluster has not reacted to the fault.</summary>
    public static IEnumerable<Finding> Disturbances(History history) =>
        [.. LostLeases(history), .. Elections(history), .. RestartedKeys(history)];

    public static IEnumerable<Finding> LostLeases(History history) => LostLeaseEvents(history).Select(e => LeaseLost(history, e));

    public static IEnumerable<Finding> LostLeasesOfOthers(History history, int host, double after = 0) =>
        LostLeaseEvents(history).Where(e => e.Host != host && e.Time >= after).Select(e => LeaseLost(history, e));

    public static IEnumerable<Finding> SecondLostLeases(History history) =>
        LostLeaseEvents(history).GroupBy(static e => e.Host).SelectMany(static host => host.Skip(1)).Select(e => LeaseLost(history, e));

    public static IEnumerable<Finding> Elections(History history) =>
        from e in history.SinceFault(EventKind.Leader)
        select new Finding(Violation.Election, $"host {e.Host} became the leader of term {e.Number} {At(history, e.Time)}");

    /// <summary>Checks that another host is the leader at the end of the history.</summary>
    public static IEnumerable<Finding> UnchangedLeader(History history, int oldLeader)
    {
        if (history.Leader == oldLeader)
        {
            yield return new Finding(Violation.NoNewLeader, $"no host has replaced host {oldLeader} as the leader during the fault");
        }
    }

    /// <summary>Checks that a request enqueued after a given time has succeeded.</summary>
    public static IEnumerable<Finding> Standstill(History history, double after)
    {
        if (!history.CompletedRequests(after).Any())
        {
            yield return new Finding(
                Violation.NoProgress,
                $"no new request has succeeded during the fault, beginning {At(history, after)}"
            );
        }
    }

    /// <summary>Checks that a host cancels its superseded holds as soon as it resumes from a pause.</summary>
    public static IEnumerable<Finding> TwoOwnersAfterPause(History history) =>
        from overlap in Overlaps(history)
        where overlap.Old.Stop > FindEndOfPause(history, overlap) + SecondsToWakeUp
        select new Finding(Violation.TwoOwnersAfterPause, Describe(history, overlap));

    /// <summary>Finds acknowledged requests that have not succeeded. An endless request must be running instead.</summary>
    public static IEnumerable<Finding> LostRequests(History history)
    {
        HashSet<string> endless = history.Running("endless");
        return from e in history.Of(EventKind.Enqueued)
            where !history.HasSucceeded(e.Name) && !endless.Contains(e.Name)
            select new Finding(Violation.RequestLost, $"{e.Name} was acknowledged {At(history, e.Time)}, and has not succeeded");
    }

    /// <summary>Finds jobs that ran again after succeeding on one of these hosts. Skips groups, whose producer retries its calls.</summary>
    public static IEnumerable<Finding> RepeatedJobs(History history, params IReadOnlyList<int> hosts) =>
        from success in history.SinceFault(EventKind.Succeed)
        where hosts.Contains(success.Host)
        join hold in history.Holds on success.Name equals hold.Resource
        where hold is { Kind: "quick", Group: "" } && hold.FencingToken > success.Number
        select new Finding(
            Violation.JobRepeated,
            $"{hold} started {At(history, hold.Start)}, but the job had succeeded on host {success.Host}"
        );

    /// <summary>Checks that every quick job acknowledged before a given time has succeeded.</summary>
    public static IEnumerable<Finding> StalledJobs(History history, double before) =>
        from e in history.SinceFault(EventKind.Enqueued)
        where e.Time < before && !history.HasSucceeded(e.Name)
        select new Finding(Violation.JobStalled, $"{e.Name} was acknowledged {At(history, e.Time)}, and did not run during the fault");

    /// <summary>Checks that each of these hosts has acquired the contended lock since a given time.</summary>
    public static IEnumerable<Finding> StalledLocks(History history, double after, params IReadOnlyList<int> hosts) =>
        from host in hosts
        where !history.Holds.Any(hold => hold.Kind == "turn" && hold.Host == host && hold.Start > after)
        select new Finding(Violation.LockStalled, $"host {host} never acquired the lock, starting {At(history, after)}");

    /// <summary>Checks that every key is running on a host other than the sick one.</summary>
    public static IEnumerable<Finding> StrandedKeys(History history, int sick) =>
        from hold in history.Holds
        where hold.Kind == "key"
        group hold by hold.Resource into holds
        where !holds.Any(hold => hold.IsRunning && hold.Host != sick)
        select new Finding(Violation.KeyStranded, $"{holds.Key} is not running on a healthy host");

    /// <summary>Checks that each of these hosts has received a broadcast from each of the others since a given time.</summary>
    public static IEnumerable<Finding> MissedBroadcasts(History history, double after, params IReadOnlyList<int> hosts) =>
        from sender in hosts
        from receiver in hosts
        where sender != receiver && !history.Of(EventKind.Received).Any(e => e.Host == receiver && e.Number == sender && e.Time > after)
        select new Finding(
            Violation.BroadcastMissed,
            $"host {receiver} received nothing from host {sender}, starting {At(history, after)}"
        );

    /// <summary>Lists the number of findings of each kind, with a few examples.</summary>
    public static string Report(IEnumerable<Finding> findings) =>
        string.Concat(
            from finding in findings
            group $"  {finding.Text}\n" by finding.Violation into texts
            select $"{texts.Key}: {texts.Count()}\n{string.Concat(texts.Take(5))}"
        );

    private static IEnumerable<Finding> RestartedKeys(History history) =>
        from hold in history.Holds
        where hold.Kind == "key" && hold.Start >= history.FaultTime
        select new Finding(Violation.KeyRestarted, $"{hold} started {At(history, hold.Start)}");

    // A paused process can't cancel a token.
    private static IEnumerable<Finding> TwoOwners(History history) =>
        from overlap in Overlaps(history)
        where FindEndOfPause(history, overlap) is null
        let violation = overlap.Successor.Start < overlap.Old.Start ? Violation.TokenWentBack : Violation.TwoOwners
        select new Finding(violation, Describe(history, overlap));

    private static IEnumerable<Finding> ReusedTokens(History history) =>
        from hold in history.Holds
        group hold by (hold.Resource, hold.FencingToken) into holds
        from again in holds.Skip(1)
        select new Finding(Violation.TokenReused, $"{again} started again {At(history, again.Start)}");

    private static IEnumerable<Finding> GroupOrder(History history)
    {
        // An attempt that starts after its successor is covered by another rule.
        HashSet<Hold> replaced = [.. Overlaps(history).Where(static o => o.Successor.Start < o.Old.Start).Select(static o => o.Old)];
        return from hold in history.Holds
            where hold.Group.Length > 0 && hold.Stop > hold.Start && !replaced.Contains(hold)
            orderby hold.Start
            group hold by hold.Group into holds
            from pair in holds.Zip(holds.Skip(1))
            where pair.Second.Value < pair.First.Value
            select new Finding(
                Violation.GroupOrder,
                $"request {pair.Second.Value} of group {holds.Key} started after request {pair.First.Value}"
            );
    }

    private static IEnumerable<Finding> LostCheckpoints(History history)
    {
        ILookup<string, LabEvent> saves = history.Of(EventKind.Checkpoint).ToLookup(static e => e.Name);
        return from hold in history.Holds
            let lost = saves[hold.Resource].LastOrDefault(save => save.Number < hold.FencingToken && save.Value > hold.Value)
            where lost is not null
            select new Finding(Violation.CheckpointLost, $"{hold} read {hold.Value}, but token {lost.Number} had saved {lost.Value}");
    }

    // Finds holds whose token was still uncanceled when a hold with a higher fencing token started.
    private static IEnumerable<Overlap> Overlaps(History history) =>
        from holds in history.Holds.GroupBy(static hold => hold.Resource)
        from old in holds
        where old.Stop > old.Start
        let successor = holds.Where(hold => hold.FencingToken > old.FencingToken).MinBy(static hold => hold.Start)
        where successor is not null && successor.Start < old.Stop
        select new Overlap(old, successor);

    // Returns the end of the pause that explains an overlap, or null if there is none.
    private static double? FindEndOfPause(History history, Overlap overlap)
    {
        LabEvent? pause = history.Of(EventKind.Pause).LastOrDefault(e => e.Host == overlap.Old.Host && e.Time <= overlap.Successor.Start);
        if (pause is null)
        {
            return null;
        }

        double end = history.Of(EventKind.Resume).FirstOrDefault(e => e.Host == pause.Host && e.Time > pause.Time)?.Time
            ?? double.PositiveInfinity;
        return overlap.Successor.Start <= end || overlap.Old.Stop <= end + SecondsToWakeUp ? end : null;
    }

    private static IEnumerable<LabEvent> LostLeaseEvents(History history) =>
        history
            .SinceFault(EventKind.Log)
            .Where(static e => e.Number == LeaseLostEvent && e.Name.StartsWith("Swarm", StringComparison.Ordinal));

    private static Finding LeaseLost(History history, LabEvent e) =>
        new(Violation.LeaseLost, $"host {e.Host} {At(history, e.Time)}: {e.Text}");

    private static string Describe(History history, Overlap overlap) =>
        $"{overlap.Old} was not cancelled for {overlap.Old.Stop - overlap.Successor.Start:F2} s after token {overlap.Successor.FencingToken} "
        + $"had started on host {overlap.Successor.Host} {At(history, overlap.Successor.Start)}";

    private static string At(History history, double time) => $"at {time - history.FaultTime:F1} s";

    private sealed record Overlap(Hold Old, Hold Successor);
}
