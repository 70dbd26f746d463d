// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Agent.Networking.Tests.Docker;

public class UnusedAttachmentsTests
{
    private static readonly DateTimeOffset _start = DateTimeOffset.UnixEpoch;
    private static readonly NetworkTask[] _tasks = [new() { Id = "a" }, new() { Id = "b" }, new() { Id = "t", ServiceId = "s" }];

    [Fact]
    public void GetDue_ReleasedAttachment_IsDueUntilItIsRemoved()
    {
        var unused = new UnusedAttachments(TimeSpan.FromMinutes(5));
        unused.Release("a");

        Assert.Equal(["a"], unused.GetDue(_tasks, new HashSet<string>(), _start));
        Assert.Equal(["a"], unused.GetDue([], new HashSet<string>(), _start));
        unused.Removed("a");
        Assert.Empty(unused.GetDue([], new HashSet<string>(), _start));
    }

    [Fact]
    public void GetDue_AttachmentWithoutContainer_IsDueAfterTheGracePeriod()
    {
        var unused = new UnusedAttachments(TimeSpan.FromMinutes(5));
        HashSet<string> used = ["b"];

        Assert.Empty(unused.GetDue(_tasks, used, _start));
        Assert.Empty(unused.GetDue(_tasks, used, _start.AddMinutes(4)));

        // The container was connected in the meantime, so its timer restarts.
        Assert.Empty(unused.GetDue(_tasks, new HashSet<string> { "a", "b" }, _start.AddMinutes(5)));
        Assert.Empty(unused.GetDue(_tasks, used, _start.AddMinutes(6)));
        Assert.Equal(["a"], unused.GetDue(_tasks, used, _start.AddMinutes(11)));
    }
}
