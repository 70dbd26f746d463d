// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager.Tests.Roles;

/// <summary>Tests how the leader lets new members vote.</summary>
public sealed class RoleCoreTests
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private readonly TestState _state = new();
    private readonly RoleCore _core = new(RetryDelay);

    [Fact]
    public void Learner_ThatIsOff_IsCheckedLessOftenAfterSomeTime()
    {
        foreach (string id in (string[])["new", "other"])
        {
            Node node = TestObjects.Node(id);
            node.Role = node.Spec.DesiredRole = NodeRole.Manager;
            _state.Put(node);
        }

        _core.StartLeading(_state.View, _state.Now);
        _core.OnMembers(["new"], ["new"]);

        for (int check = 1; check <= 100; check++)
        {
            Assert.Equal(TimeSpan.FromMilliseconds(100), CheckWithoutSuccess());

            // The check itself wrote an entry that updates the learner.
            _core.OnMembers(["new"], ["new"]);
        }

        Assert.Equal(RetryDelay, CheckWithoutSuccess());
        Assert.Equal(RetryDelay, CheckWithoutSuccess());

        // A change of the members can be the reason why the learner receives the log now.
        _core.OnMembers(["new", "other"], ["new"]);
        Assert.Equal(TimeSpan.FromMilliseconds(100), CheckWithoutSuccess());
    }

    // Returns the time until the next check.
    private TimeSpan CheckWithoutSuccess()
    {
        if (_core.NextTimer is { } due)
        {
            _state.Now = due;
            _core.OnTimer(due);
        }

        Assert.Equal(new RoleOutput.AddVote("new"), Assert.Single(_core.Outputs.Take()));
        _core.OnVoteAdded("new", isVoter: false, error: null, _state.Now);
        return _core.NextTimer!.Value - _state.Now;
    }
}
