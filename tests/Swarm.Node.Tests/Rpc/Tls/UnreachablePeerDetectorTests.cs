// SPDX-License-Identifier: Apache-2.0
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.Tests.Tls;

public sealed class UnreachablePeerDetectorTests
{
    private readonly UnreachablePeerDetector _detector = new(TimeSpan.FromSeconds(5));

    [Fact]
    public void Step_NoResponseToRepeatedPackets_IsUnreachableAfterTheTimeout()
    {
        // The connection has been idle for an hour. Retransmissions back off.
        for (int second = 0; second < 5; second++)
        {
            Assert.False(Step(second, repeats: 1 + second, sinceSent: second % 3, sinceResponse: 3600 + second));
        }

        Assert.True(Step(5, repeats: 6, sinceSent: 2, sinceResponse: 3605));
    }

    [Fact]
    public void Step_NoResponseToKeepAlive_IsUnreachableAfterTheTimeout()
    {
        Assert.False(Step(0, probes: 1, sinceSent: 3600, sinceResponse: 30));
        Assert.False(Step(4, probes: 1, sinceSent: 3604, sinceResponse: 34));
        Assert.True(Step(5, probes: 2, sinceSent: 3605, sinceResponse: 35));
    }

    [Fact]
    public void Step_ProgramThatDoesNotRead_IsNeverUnreachable()
    {
        // The peer's kernel responds to every probe. A check can see a probe before its response arrives.
        for (int second = 0; second < 600; second++)
        {
            Assert.False(Step(second, probes: second % 20 == 19 ? 1 : 0, sinceSent: second, sinceResponse: second % 20));
        }

        // The peer's buffer was already full when the data arrived, so the kernel retransmits the packet instead of probing.
        for (int second = 600; second < 1200; second++)
        {
            Assert.False(Step(second, repeats: 7, sinceSent: second % 100, sinceResponse: second % 100));
        }
    }

    [Fact]
    public void Step_SomePacketsArrive_IsNeverUnreachable()
    {
        for (int second = 0; second < 600; second++)
        {
            Assert.False(Step(second, repeats: 1, sinceSent: 0, sinceResponse: 1 + (second % 4)));
        }
    }

    private bool Step(double now, double sinceSent, double sinceResponse, int repeats = 0, int probes = 0) =>
        _detector.Step(
            new TcpState(repeats, probes, TimeSpan.FromSeconds(sinceSent), TimeSpan.FromSeconds(sinceResponse)),
            TimeSpan.FromSeconds(now)
        );
}
