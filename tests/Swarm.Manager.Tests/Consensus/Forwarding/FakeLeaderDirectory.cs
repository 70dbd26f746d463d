// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager.Tests.Forwarding;

internal sealed class FakeLeaderDirectory : ILeaderResolver
{
    public event EventHandler? Changed;

    public LeaderState Current { get; private set; }

    public void Set(LeaderState state)
    {
        Current = state;
        Changed?.Invoke(this, EventArgs.Empty);
    }
}
