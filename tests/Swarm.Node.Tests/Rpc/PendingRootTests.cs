// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;

namespace Swarm.Rpc.Tests;

public sealed class PendingRootTests
{
    private static readonly ByteString Root = ByteString.CopyFromUtf8("root");

    private readonly PendingRoot _pending = new();

    [Fact]
    public void TryTrust_ServerBelongsToTheRoot_LaterServersAreVerifiedAtOnce()
    {
        Assert.True(_pending.TryPostpone(static root => root == Root));

        Assert.True(_pending.TryTrust(Root));
        Assert.False(_pending.TryPostpone(static _ => true));
        Assert.False(_pending.TryTrust(ByteString.CopyFromUtf8("other")));
        Assert.Equal(Root, _pending.Pem);
    }

    [Theory]
    [InlineData]
    [InlineData(false)]
    [InlineData(false, true)]
    public void TryTrust_WithoutExactlyOneGoodServer_IsRejected(params bool[] servers)
    {
        Array.ForEach(servers, isGood => _pending.TryPostpone(_ => isGood));

        Assert.False(_pending.TryTrust(Root));
        Assert.Null(_pending.Pem);
    }
}
