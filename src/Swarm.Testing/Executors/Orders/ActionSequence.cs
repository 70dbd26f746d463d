// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>Runs a sequence of actions, checking each outcome and the resulting workload state against <c>CallOrderRules</c>.</summary>
internal sealed class ActionSequence(CaseContext bench)
{
    private static readonly string[] Calls = ["update", "prepare", "start", "wait", "shutdown", "terminate", "remove", "close"];

    private readonly TaskUnderTest _subject = bench.NewTask();
    private Phase _phase = Phase.New;
    private PendingWait? _wait;

    public async Task RunAsync(IReadOnlyList<CallerAction> moves)
    {
        for (int at = 0; at < moves.Count; at++)
        {
            try
            {
                await StepAsync(moves[at]);
            }
            catch (ConformanceException e)
            {
                string way = string.Join(", ", moves.Take(at + 1).Select(Name));
                throw new ConformanceException($"{e.Message} (after: {way})", e.InnerException);
            }
        }

        await StopWaitingAsync();
    }

    public static string Name(CallerAction move) => move.ToString().ToLowerInvariant();

    private async Task StepAsync(CallerAction move)
    {
        // Only these actions are allowed during a wait.
        if (move is not (CallerAction.Update or CallerAction.Shutdown or CallerAction.Terminate))
        {
            await StopWaitingAsync();
        }

        switch (move)
        {
            case CallerAction.Crash:
                await bench.CrashAsync();
                break;
            case CallerAction.Close:
                await CloseAsync();
                break;
            case CallerAction.Wait when _phase == Phase.Running:
                _wait = PendingWait.Begin(bench, _subject);
                break;
            default:
                await _subject.ExpectAsync(Name(move), CallOrderRules.Expected(_phase, move));
                break;
        }

        bool stops = _phase == Phase.Running && move is CallerAction.Shutdown or CallerAction.Terminate or CallerAction.Remove;
        _phase = CallOrderRules.After(_phase, move);
        if (stops && _wait is { } wait)
        {
            _wait = null;
            await wait.ExpectCompletionAsync();
        }

        await CheckWorkAsync(Name(move));
    }

    private async Task CheckWorkAsync(string move)
    {
        _wait?.ExpectPending();
        await (
            _phase switch
            {
                Phase.Running => _subject.ExpectRunningAsync(),
                Phase.Stopped => _subject.ExpectStoppedAsync(move),
                Phase.Removed or Phase.Gone => _subject.ExpectRemovedAsync(move),
                _ => _subject.ExpectUnstartedAsync(move),
            }
        );
    }

    private async Task CloseAsync()
    {
        await _subject.CloseAsync();
        foreach (string call in Calls)
        {
            await _subject.ExpectAsync(call, call == "close" ? CallOutcomeKind.Succeeded : CallOutcomeKind.Closed);
        }

        _subject.DropController();
    }

    private async Task StopWaitingAsync()
    {
        if (_wait is { } wait)
        {
            _wait = null;
            await wait.CancelAsync();
        }
    }
}
