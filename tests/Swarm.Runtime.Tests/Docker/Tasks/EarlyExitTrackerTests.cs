// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Docker.Tests.Engine;

public sealed class EarlyExitTrackerTests
{
    [Fact]
    public void CrashLoop_KeepsThreeTasks_AlsoIfTheirRemovalIsRepeated()
    {
        var ends = new EarlyExitTracker();
        string[] removals = ["a", "a", "b", "a", "c", "d", "c"];

        Assert.Equal(["d"], removals.Where(task => !ends.Add("db", task, hasEndedEarly: true)));
        Assert.True(ends.Add("web", "d", hasEndedEarly: true));
        Assert.True(ends.Add("db", "long", hasEndedEarly: false));
        Assert.True(ends.Add("db", "e", hasEndedEarly: true));
    }
}
