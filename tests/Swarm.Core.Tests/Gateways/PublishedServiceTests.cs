// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core.Tests.Gateways;

public sealed class PublishedServiceTests
{
    [Fact]
    public void TryRead_AllLabels_AreUsed()
    {
        Service service = With(
            (GatewayLabels.Host, "Shop.example, *.shop.example"),
            (GatewayLabels.Path, "/api/"),
            (GatewayLabels.Port, "http"),
            (GatewayLabels.Protocol, "h2c"),
            (GatewayLabels.StripPath, "True"),
            (GatewayLabels.Sticky, "true")
        );

        Assert.True(PublishedService.TryRead(service, out PublishedService? published, out _));

        Assert.Equal(new PublishedService("s1", "web", "shop.example,*.shop.example", "/api", "http", "h2c", true, true), published);
    }

    [Fact]
    public void Sticky_WithAPublishedPort_AContainerGetsItsOwnPort_AProcessGetsAWarning()
    {
        ServiceSpec process = With((GatewayLabels.Host, "shop.example"), (GatewayLabels.Sticky, "true")).Spec;
        process.Endpoint = new EndpointSpec
        {
            Ports =
            {
                new PortConfig { TargetPort = 80, PublishedPort = 8080 },
            },
        };
        ServiceSpec container = process.Clone();
        container.Task = new TaskSpec { Container = new ContainerSpec() };

        Assert.Equal((80u, null), (PublishedService.GetGatewayPort(container), GatewayLabels.FindWarning(container)));
        Assert.Contains("only through the routing mesh", GatewayLabels.FindWarning(process), StringComparison.Ordinal);
    }

    [Fact]
    public void TryRead_OtherLabels_AreNoProblem()
    {
        Assert.False(PublishedService.TryRead(With(("owner", "me")), out _, out string? problem));
        Assert.Null(problem);
        Assert.False(PublishedService.TryRead(new Service(), out _, out problem));
        Assert.Null(problem);
    }

    [Theory]
    [InlineData("//api", "/api")]
    [InlineData("/api//v2//", "/api/v2")]
    [InlineData("//", "")]
    public void TryRead_PathWithEmptySegments_RemovesThem(string path, string expected)
    {
        Assert.True(PublishedService.TryRead(With((GatewayLabels.Path, path)), out PublishedService? published, out _));
        Assert.Equal(expected, published.Path);
    }

    [Theory]
    [InlineData("M\u00dcnchen.example.")]
    [InlineData("XN--mnchen-3ya.example.")]
    public void TryRead_AnotherSpelling_IsTheSameName(string host)
    {
        Assert.True(PublishedService.TryRead(With((GatewayLabels.Host, host)), out PublishedService? published, out _));

        Assert.Equal("xn--mnchen-3ya.example", published.Hosts);
    }

    [Theory]
    [InlineData(GatewayLabels.Host, "\uff53hop.example", "Write it in Punycode")]
    [InlineData(GatewayLabels.Host, "mu\u0308nchen.example", "Write it in Punycode")]
    [InlineData(GatewayLabels.Host, "", "'' is not a valid host name")]
    [InlineData(GatewayLabels.Host, "a.example b.example", "'a.example b.example' is not a valid host name")]
    [InlineData(GatewayLabels.Path, "api", "for example /api")]
    [InlineData(GatewayLabels.Path, "/api/*", "for example /api")]
    [InlineData(GatewayLabels.Port, "", "a port name, or a port number")]
    [InlineData(GatewayLabels.Port, "0", "from 1 to 65535")]
    [InlineData(GatewayLabels.Port, "99999", "from 1 to 65535")]
    [InlineData(GatewayLabels.Protocol, "tcp", "use http, https, h2c")]
    [InlineData(GatewayLabels.Sticky, "yes", "use true or false")]
    [InlineData("swarm.gateway.hosts", "a.example", "there is no such label. The supported labels are: swarm.gateway.host,")]
    public void TryRead_InvalidLabel_SaysWhatIsValid(string label, string value, string text)
    {
        Assert.False(PublishedService.TryRead(With((label, value)), out _, out string? problem));

        Assert.StartsWith($"invalid value \"{value}\" for label {label}: ", problem, StringComparison.Ordinal);
        Assert.Contains(text, problem, StringComparison.Ordinal);
    }

    [Fact]
    public void TryRead_NeitherHostNorPath_IsAProblem()
    {
        Assert.False(PublishedService.TryRead(With((GatewayLabels.Port, "80")), out _, out string? problem));

        Assert.Contains("neither swarm.gateway.host nor swarm.gateway.path", problem, StringComparison.Ordinal);
    }

    private static Service With(params (string Name, string Value)[] labels)
    {
        var service = new Service
        {
            Id = "s1",
            Spec = new ServiceSpec { Annotations = new Annotations { Name = "web" } },
        };
        foreach ((string name, string value) in labels)
        {
            service.Spec.Annotations.Labels[name] = value;
        }

        return service;
    }
}
