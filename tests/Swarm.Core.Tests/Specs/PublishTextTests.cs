// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Protocol = Swarm.Api.PortConfig.Types.Protocol;
using PublishMode = Swarm.Api.PortConfig.Types.PublishMode;

namespace Swarm.Core.Tests;

/// <summary>Tests Docker's published port syntax and how it modifies a service.</summary>
public sealed class PublishTextTests
{
    [Theory]
    [InlineData("80", 0, 80, Protocol.Tcp, PublishMode.Ingress, false, null)]
    [InlineData("30000:80", 30000, 80, Protocol.Tcp, PublishMode.Ingress, false, null)]
    [InlineData(":80", 0, 80, Protocol.Tcp, PublishMode.Ingress, false, null)]
    [InlineData("30053:53/udp", 30053, 53, Protocol.Udp, PublishMode.Ingress, false, null)]
    [InlineData("30000:80,local=true", 30000, 80, Protocol.Tcp, PublishMode.Ingress, true, null)]
    [InlineData("30000:80,local=false", 30000, 80, Protocol.Tcp, PublishMode.Ingress, false, null)]
    [InlineData("30000:80,mode=host", 30000, 80, Protocol.Tcp, PublishMode.Host, false, null)]
    [InlineData("10.0.0.5:30000:80", 30000, 80, Protocol.Tcp, PublishMode.Ingress, false, "10.0.0.5")]
    [InlineData("10.0.0.5::80", 0, 80, Protocol.Tcp, PublishMode.Ingress, false, "10.0.0.5")]
    [InlineData("[fd00::5]:30000:80/sctp,local", 30000, 80, Protocol.Sctp, PublishMode.Ingress, true, "fd00::5")]
    [InlineData("published=30000,target=80,protocol=TCP,mode=host", 30000, 80, Protocol.Tcp, PublishMode.Host, false, null)]
    [InlineData("target=80,address=10.0.0.5,local=true", 0, 80, Protocol.Tcp, PublishMode.Ingress, true, "10.0.0.5")]
    public void Parse_OnePort_HasItsOptions(
        string text,
        uint published,
        uint target,
        Protocol protocol,
        PublishMode mode,
        bool isLocal,
        string? address
    )
    {
        PortPublication port = Assert.Single(PublishText.Parse(text));

        Assert.Equal(
            new PortConfig
            {
                PublishedPort = published,
                TargetPort = target,
                Protocol = protocol,
                PublishMode = mode,
            },
            port.Port
        );
        Assert.Equal(
            new PublishOptions { IsLocal = isLocal, HostAddress = address is null ? null : IPAddress.Parse(address) },
            port.Options
        );
    }

    [Theory]
    [InlineData("30000-30002:80-82", "30000:80 30001:81 30002:82")]
    [InlineData("30000-30001:80", "30000:80 30001:80")]
    [InlineData("80-81", "0:80 0:81")]
    public void Parse_Range_GivesOnePortForEachNumber(string text, string ports) =>
        Assert.Equal(ports, string.Join(' ', PublishText.Parse(text).Select(static p => $"{p.Port.PublishedPort}:{p.Port.TargetPort}")));

    [Theory]
    [InlineData("")]
    [InlineData("http")]
    [InlineData("70000:80")]
    [InlineData("30002-30000:80")]
    [InlineData("0-2:80-82")]
    [InlineData("30000:80/icmp")]
    [InlineData("30000:80,local=maybe")]
    [InlineData("30000:80,keep-address=no")]
    [InlineData("30000:80,colour=red")]
    [InlineData("30000:80,target=81")]
    [InlineData("30000:80,")]
    public void Parse_OtherText_IsRejectedWithItsReason(string text) =>
        Assert.StartsWith("text-", Assert.Throws<SwarmException>(() => PublishText.Parse(text)).Reason, StringComparison.Ordinal);

    [Theory]
    [InlineData("30000:80,keep-address=true", "")]
    [InlineData("30000:80,keep-address=false", "keep-address=false")]
    [InlineData("10.0.0.5:30000:80,keep-address=false,local=true", "local,address=10.0.0.5,keep-address=false")]
    public void KeepAddress_IsInTheLabel_OnlyIfItIsFalse(string text, string label)
    {
        ServiceSpec spec = ServiceBuilder.Replicated("web").Image("nginx").Publish(text);

        Assert.Equal(label, string.Concat(spec.Annotations.Labels.Values));
        Assert.Equal(label.Length == 0, PublishOptions.Get(spec.Annotations, spec.Endpoint.Ports[0]).PreserveClientAddress);
    }

    [Fact]
    public void Remove_Port_AlsoRemovesItsLabel()
    {
        ServiceSpec spec = ServiceBuilder.Replicated("web").Image("nginx").Publish("30000:80,local=true").Publish("30001:81,local=true");

        Assert.True(PortPublication.Remove(spec, 80, Protocol.Tcp));
        Assert.False(PortPublication.Remove(spec, 80, Protocol.Tcp));
        Assert.False(PortPublication.Remove(spec, 81, Protocol.Udp));

        Assert.Equal(81u, Assert.Single(spec.Endpoint.Ports).TargetPort);
        Assert.Equal("swarm.ext.v1.publish.81-tcp", Assert.Single(spec.Annotations.Labels).Key);
    }

    [Fact]
    public void ReplaceIn_SamePublishedPort_ReplacesOnlyThisPort()
    {
        ServiceSpec spec = ServiceBuilder
            .Replicated("web")
            .Image("nginx")
            .Publish("30000:80,local=true")
            .Publish("30001:81")
            .Publish("30000:53/udp");

        PublishText.Parse("30000:8080")[0].ReplaceIn(spec);

        Assert.Equal(
            [(30001u, 81u, Protocol.Tcp), (30000u, 53u, Protocol.Udp), (30000u, 8080u, Protocol.Tcp)],
            spec.Endpoint.Ports.Select(static p => (p.PublishedPort, p.TargetPort, p.Protocol))
        );
        Assert.Empty(spec.Annotations.Labels);
    }

    [Fact]
    public void ReplaceIn_SecondPortOfOneTarget_KeepsTheSharedLabel()
    {
        ServiceSpec spec = ServiceBuilder.Replicated("web").Image("nginx").Publish("30000:80,local=true").Publish("30001:80,local=true");

        PublishText.Parse("30001:81")[0].ReplaceIn(spec);

        Assert.Equal("swarm.ext.v1.publish.80-tcp", Assert.Single(spec.Annotations.Labels).Key);
    }

    [Theory]
    [InlineData("10.0.0.5:30000:80", "30001:80,local=true")]
    [InlineData("10.0.0.5:30000:80", "30001:80")]
    [InlineData("30000:80", "10.0.0.5:30001:80")]
    public void ReplaceIn_OtherOptionsForTheSameTarget_IsRejectedAndChangesNoOption(string first, string second)
    {
        ServiceSpec spec = ServiceBuilder.Replicated("web").Image("nginx").Publish(first);
        ServiceSpec before = spec.Clone();

        SwarmException error = Assert.Throws<SwarmException>(() => PublishText.Parse(second)[0].ReplaceIn(spec));

        Assert.Equal("text-publish-options-shared", error.Reason);
        Assert.Equal(before, spec);
    }

    [Fact]
    public void ReplaceIn_SamePublishedPortWithOtherOptions_ChangesThem()
    {
        ServiceSpec spec = ServiceBuilder.Replicated("web").Image("nginx").Publish("30000:80,local=true");

        PublishText.Parse("10.0.0.5:30000:80")[0].ReplaceIn(spec);

        Assert.Equal("address=10.0.0.5", Assert.Single(spec.Annotations.Labels).Value);
    }
}
