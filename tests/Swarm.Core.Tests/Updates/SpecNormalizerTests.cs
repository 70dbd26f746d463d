// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

public sealed class SpecNormalizerTests
{
    [Theory]
    [InlineData(
        """{"mounts":[{"source":"/a/","target":"/x"},{"source":"/b","target":"/y"}]}""",
        """{"mounts":[{"source":"/b","target":"/y/","bindOptions":{}},{"source":"/./a","target":"/x"}]}"""
    )]
    [InlineData(
        """{"mounts":[{"type":"TMPFS","target":"/t","tmpfsOptions":{"mode":1023}}]}""",
        """{"mounts":[{"type":"TMPFS","target":"/t","consistency":"CACHED","tmpfsOptions":{"mode":1023}}]}"""
    )]
    [InlineData("""{"env":["A=1","B=2"]}""", """{"env":["B=2","A=1"]}""")]
    [InlineData("""{"hosts":["10.0.0.1 a","10.0.0.2 b"]}""", """{"hosts":["10.0.0.2 b","10.0.0.1 a"]}""")]
    [InlineData("""{"stopSignal":"SIGTERM"}""", """{"stopSignal":"term"}""")]
    [InlineData("{}", """{"healthcheck":{"timeout":"0s"}}""")]
    [InlineData("""{"secrets":[{"file":{"name":"pw"}}]}""", """{"secrets":[{"file":{"name":"/run/secrets/pw"}}]}""")]
    [InlineData("""{"configs":[{"file":{"name":"/site"}}]}""", """{"configs":[{"file":{"name":"site"}}]}""")]
    [InlineData("""{"capabilityAdd":["A","B"],"groups":["1","2"]}""", """{"capabilityAdd":["B","A"],"groups":["2","1"]}""")]
    [InlineData("""{"secrets":[{"secretId":"b","secretName":"pw.v2"}]}""", """{"secrets":[{"secretId":"b","secretName":"pw"}]}""")]
    [InlineData("""{"healthcheck":{"timeout":"0s"}}""", """{"healthcheck":{}}""")]
    [InlineData("""{"image":"host:5000/a"}""", """{"image":"host:5000/a:latest"}""")]
    [InlineData("""{"image":"docker.io/library/redis"}""", """{"image":"redis:latest"}""")]
    public void Keep_SameMeaning_KeepsTheStoredForm(string stored, string sent) => Assert.Equal(Read(stored), Keep(sent, stored));

    [Theory]
    [InlineData("""{"mounts":[{"source":"/a","target":"/x"}]}""", """{"mounts":[{"source":"/b","target":"/x"}]}""")]
    [InlineData("""{"mounts":[{"source":"/a/../b","target":"/x"}]}""", """{"mounts":[{"source":"/b","target":"/x"}]}""")]
    [InlineData(
        """{"mounts":[{"type":"VOLUME","source":"a","target":"/x"}]}""",
        """{"mounts":[{"type":"VOLUME","source":"a/","target":"/x"}]}"""
    )]
    [InlineData("""{"mounts":[{"tmpfsOptions":{"mode":1023}}]}""", """{"mounts":[{"tmpfsOptions":{"mode":511}}]}""")]
    [InlineData("""{"env":["A=1","A=2"]}""", """{"env":["A=2","A=1"]}""")]
    [InlineData("""{"hosts":["10.0.0.1 a","10.0.0.2 a"]}""", """{"hosts":["10.0.0.2 a","10.0.0.1 a"]}""")]
    [InlineData("{}", """{"stopSignal":"TERM"}""")]
    [InlineData("{}", """{"healthcheck":{"retries":3}}""")]
    [InlineData("""{"secrets":[{"file":{"name":"pw"}}]}""", """{"secrets":[{"file":{"name":"/pw"}}]}""")]
    [InlineData("""{"args":["a","b"]}""", """{"args":["b","a"]}""")]
    [InlineData("""{"image":"redis:7"}""", """{"image":"redis"}""")]
    [InlineData("""{"groups":["a","a","b"]}""", """{"groups":["a","b","b"]}""")]
    [InlineData("""{"secrets":[{"secretId":"a","secretName":"pw"}]}""", """{"secrets":[{"secretId":"b","secretName":"pw"}]}""")]
    public void Keep_OtherMeaning_ChangesTheSpec(string stored, string sent) => Assert.Equal(Read(sent), Keep(sent, stored));

    [Fact]
    public void Keep_PortsInAnotherOrder_KeepsTheStoredOrder()
    {
        var stored = new ServiceSpec
        {
            Endpoint = new EndpointSpec
            {
                Ports =
                {
                    new PortConfig { TargetPort = 1 },
                    new PortConfig { TargetPort = 2 },
                },
            },
        };
        var sent = new ServiceSpec
        {
            Endpoint = new EndpointSpec
            {
                Ports =
                {
                    new PortConfig { TargetPort = 2 },
                    new PortConfig { TargetPort = 1 },
                },
            },
        };

        SpecNormalizer.Keep(sent, stored);

        Assert.Equal(stored, sent);
    }

    private static ServiceSpec Read(string container) =>
        new() { Task = new TaskSpec { Container = ContainerSpec.Parser.ParseJson(container) } };

    private static ServiceSpec Keep(string sent, string stored)
    {
        ServiceSpec spec = Read(sent);
        SpecNormalizer.Keep(spec, Read(stored));
        return spec;
    }
}
