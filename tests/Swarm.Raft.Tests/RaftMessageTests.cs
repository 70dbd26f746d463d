// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests;

public sealed class RaftMessageTests
{
    [Fact]
    public void ToString_OptionalFields_AppearOnlyWhenSet()
    {
        var plain = new RaftMessage
        {
            From = 1,
            To = 2,
            Term = 3,
        };
        RaftMessage full = plain with { Commit = 4, Reject = true, RejectHint = 5, Context = new byte[] { 0xAB } };

        Assert.Equal($"1->2 {plain.Type} term:3 log:0/0", plain.ToString());
        Assert.Equal($"{plain} commit:4 rejected (hint:5) context:AB", full.ToString());
    }
}
