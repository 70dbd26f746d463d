// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Api.Internal;

namespace Swarm.Api.Tests;

public sealed class PayloadsTests
{
    [Fact]
    public void Pack_EachMessage_HasTheNameOfItsDescriptor()
    {
        IMessage[] messages =
        [
            .. new[] { typeof(Payloads), typeof(Claim) }
                .SelectMany(t => t.Assembly.GetTypes())
                .Concat([typeof(StringValue), typeof(BytesValue), typeof(Empty)])
                .Where(static type => type is { IsClass: true, IsAbstract: false } && type.IsAssignableTo(typeof(IMessage)))
                .Select(static type => (IMessage)Activator.CreateInstance(type)!),
        ];

        Assert.NotEmpty(messages);
        Assert.All(messages, static message => Assert.Equal(Any.Pack(message), Payloads.Pack(message)));
    }

    [Theory]
    [InlineData("type.googleapis.com/swarm.ext.v1.ProcessSpec", true)]
    [InlineData("example.org/types/swarm.ext.v1.ProcessSpec", true)]
    [InlineData("type.googleapis.com/other.swarm.ext.v1.ProcessSpec", false)]
    [InlineData("swarm.ext.v1.ProcessSpec", false)]
    [InlineData("", false)]
    public void TryRead_AnyUrl_AgreesWithProtobuf(string url, bool matches)
    {
        var payload = new Any { TypeUrl = url, Value = new ProcessSpec { Command = "a" }.ToByteString() };

        Assert.Equal((matches, matches), (payload.TryUnpack(out ProcessSpec expected), payload.TryRead(out ProcessSpec? read)));
        Assert.Equal(expected, read);
    }
}
