// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;

namespace Swarm.Gateway.Tests.Sandboxes;

/// <summary>A handle that counts its users, and whose calls to the leader wait for the test.</summary>
internal sealed class StubSandbox(string taskId) : Sandbox
{
    private int _users;

    public override string TaskId => taskId;

    public override SandboxState State => SandboxState.Running;

    public override bool CanSuspend => false;

    public int Users => Volatile.Read(ref _users);

    public int Refreshes { get; private set; }

    public Task Leader { get; set; } = new TaskCompletionSource().Task;

    public override Task RefreshAsync(CancellationToken cancellationToken = default)
    {
        Refreshes++;
        return Leader;
    }

    public override IDisposable KeepAlive()
    {
        Interlocked.Increment(ref _users);
        return new Use(this);
    }

    private sealed class Use(StubSandbox owner) : IDisposable
    {
        public void Dispose() => Interlocked.Decrement(ref owner._users);
    }
}
