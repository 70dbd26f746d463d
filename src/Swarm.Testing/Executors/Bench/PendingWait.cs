// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Testing;

/// <summary>A wait call for running work.</summary>
internal sealed class PendingWait
{
    private readonly CaseContext _bench;
    private readonly CancellationTokenSource _cancel;
    private readonly Task _call;

    private PendingWait(CaseContext bench, TestedTask subject)
    {
        _bench = bench;
        _cancel = CancellationTokenSource.CreateLinkedTokenSource(bench.Cancellation);
        _call = subject.Begin("wait", _cancel.Token);
    }

    public static PendingWait Begin(CaseContext bench, TestedTask subject) => new(bench, subject);

    public void ExpectPending() => CaseContext.Require(!_call.IsCompleted, "the wait has ended, but the work still runs");

    public async Task<CallEnd> EndAsync()
    {
        await _bench.EndAsync("wait", _call);
        _cancel.Dispose();
        return CallEnd.Of(_call);
    }

    public async Task ExpectEndAsync() =>
        CaseContext.Require(await EndAsync(), CallEndKind.Succeeded | CallEndKind.Exited, "the wait for stopped work");

    public async Task CancelAsync()
    {
        ExpectPending();
        _cancel.Cancel();
        CaseContext.Require(await EndAsync(), CallEndKind.Cancelled, "the cancelled wait");
    }
}
