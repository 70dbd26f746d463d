// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>
/// The task controller contract as a state table: when each call is allowed, its expected outcome and the next phase. Assumes a workload
/// that runs until stopped.
/// </summary>
internal static class CallOrderRules
{
    private const CallOutcomeKind Ended = CallOutcomeKind.Succeeded | CallOutcomeKind.Exited;

    /// <summary>Gets the actions allowed in a phase, in a stable order.</summary>
    public static IEnumerable<CallerAction> Allowed(Phase phase, bool adopts) =>
        Enum.GetValues<CallerAction>()
            .Where(move => (move != CallerAction.Crash || adopts) && Expected(phase, move) != CallOutcomeKind.None);

    /// <summary>
    /// Gets an action's expected outcomes, or None if it is not allowed. A wait on a running workload completes only once it stops.
    /// </summary>
    public static CallOutcomeKind Expected(Phase phase, CallerAction move) =>
        (phase, move) switch
        {
            (_, CallerAction.Close or CallerAction.Crash) => CallOutcomeKind.Succeeded,
            (Phase.Removed, _) => CallOutcomeKind.None,
            (_, CallerAction.Remove) => CallOutcomeKind.Succeeded,
            (Phase.Gone, _) => CallOutcomeKind.None,
            (_, CallerAction.Update or CallerAction.Shutdown or CallerAction.Terminate) => CallOutcomeKind.Succeeded,
            (Phase.New, CallerAction.Prepare) => CallOutcomeKind.Succeeded,
            (Phase.Prepared or Phase.Running or Phase.Stopped, CallerAction.Prepare) => CallOutcomeKind.AlreadyPrepared,
            (Phase.Prepared, CallerAction.Start) => CallOutcomeKind.Succeeded,
            (Phase.Running or Phase.Stopped, CallerAction.Start) => CallOutcomeKind.AlreadyStarted,
            (Phase.Running or Phase.Stopped, CallerAction.Wait) => Ended,
            _ => CallOutcomeKind.None,
        };

    /// <summary>Gets the phase after an allowed action.</summary>
    public static Phase After(Phase phase, CallerAction move) =>
        move switch
        {
            CallerAction.Prepare when phase == Phase.New => Phase.Prepared,
            CallerAction.Start when phase == Phase.Prepared => Phase.Running,
            CallerAction.Shutdown or CallerAction.Terminate when phase == Phase.Running => Phase.Stopped,
            CallerAction.Shutdown or CallerAction.Terminate when phase is Phase.New or Phase.Prepared => Phase.Idle,
            CallerAction.Remove => Phase.Removed,
            CallerAction.Close or CallerAction.Crash when phase == Phase.Removed => Phase.Gone,
            _ => phase,
        };
}

/// <summary>A task's lifecycle phase from the caller's point of view.</summary>
internal enum Phase
{
    New,
    Prepared,
    Running,

    /// <summary>The task ran and was stopped.</summary>
    Stopped,

    /// <summary>The task was stopped before it started and will never run.</summary>
    Idle,
    Removed,

    /// <summary>The task was removed but has a new controller, as happens when an agent crashes before recording the removal.</summary>
    Gone,
}

/// <summary>The actions a caller can perform on a task controller.</summary>
internal enum CallerAction
{
    Update,
    Prepare,
    Start,
    Wait,
    Shutdown,
    Terminate,
    Remove,

    /// <summary>Close the controller, check that it is closed, and continue with a new one.</summary>
    Close,

    /// <summary>Simulate an agent crash and restart.</summary>
    Crash,
}
