// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager.Tests.Roles;

/// <summary>Tests how the leader promotes new members to voters.</summary>
public sealed class RoleChangeMachineTests
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private readonly TestState _state = new();
    private readonly RoleChangeMachine _machine = new(RetryDelay);

    [Fact]
    public void Learner_ThatIsOff_IsCheckedLessOftenAfterSomeTime()
    {
        foreach (string id in (string[])["new", "other"])
        {
            Node node = TestObjects.Node(id);
            node.Role = node.Spec.DesiredRole = NodeRole.Manager;
            _state.Put(node);
        }

        _machine.StartLeading(_state.View, _state.Now);
        _machine.OnMembers(["new"], ["new"]);

        for (int check = 1; check <= 100; check++)
        {
            Assert.Equal(TimeSpan.FromMilliseconds(100), CheckWithoutSuccess());

            // The check itself wrote an entry that updates the learner.
            _machine.OnMembers(["new"], ["new"]);
        }

        Assert.Equal(RetryDelay, CheckWithoutSuccess());
        Assert.Equal(RetryDelay, CheckWithoutSuccess());

        // A membership change may be what finally lets the learner receive the log.
        _machine.OnMembers(["new", "other"], ["new"]);
        Assert.Equal(TimeSpan.FromMilliseconds(100), CheckWithoutSuccess());
    }

    // Returns the time until the next check.
    private TimeSpan CheckWithoutSuccess()
    {
        if (_machine.NextTimer is { } due)
        {
            _state.Now = due;
            _machine.OnTimer(due);
        }

        Assert.Equal(new RoleOutput.AddVote("new"), Assert.Single(_machine.Outputs.Take()));
        _machine.OnVoteAdded("new", isVoter: false, error: null, _state.Now);
        return _machine.NextTimer!.Value - _state.Now;
    }
}
