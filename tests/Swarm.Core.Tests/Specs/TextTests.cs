// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using MountType = Swarm.Api.Mount.Types.Type;
using PublishMode = Swarm.Api.PortConfig.Types.PublishMode;

namespace Swarm.Core.Tests;

public sealed class TextTests
{
    [Theory]
    [InlineData("a", "a")]
    [InlineData("a,b", "a|b")]
    [InlineData("\"a,b\",c", "a,b|c")]
    [InlineData("\"say \"\"x\"\"\"", "say \"x\"")]
    [InlineData("A=\"x\"", "A=\"x\"")]
    [InlineData("", "")]
    public void Fields_AtCommas_QuotesKeepThem(string text, string parts) => Assert.Equal(parts.Split('|'), SpecParser.SplitFields(text));

    [Fact]
    public void Fields_OpenQuote_IsRejected() => Assert.Throws<SwarmException>(static () => SpecParser.SplitFields("\"a,b"));

    [Theory]
    [InlineData("0", 0)]
    [InlineData("4096", 4096)]
    [InlineData("512m", 536_870_912)]
    [InlineData("1GiB", 1_073_741_824)]
    [InlineData("1.5kb", 1536)]
    [InlineData("2 T", 2_199_023_255_552)]
    public void Bytes_Size_IsRead(string text, long bytes) => Assert.Equal(bytes, SpecParser.ParseBytes(text));

    [Theory]
    [InlineData("")]
    [InlineData("m")]
    [InlineData("-1")]
    [InlineData("12x")]
    [InlineData("9999999p")]
    [InlineData("0.5")]
    [InlineData("0.0000000001g")]
    [InlineData("0.000000000000000000000000000000001p")]
    [InlineData("NaN")]
    public void Bytes_NoSize_IsRejected(string text) => Assert.Throws<SwarmException>(() => SpecParser.ParseBytes(text));

    [Theory]
    [InlineData("0.5", 500_000_000)]
    [InlineData("2", 2_000_000_000)]
    public void NanoCpus_Number_IsRead(string text, long nanos) => Assert.Equal(nanos, SpecParser.ParseCpus(text));

    [Theory]
    [InlineData("x")]
    [InlineData("-1")]
    [InlineData("0.0000000001")]
    [InlineData("0.000000000000000000000000000000001")]
    [InlineData("NaN")]
    public void NanoCpus_NoNumber_IsRejected(string text) => Assert.Throws<SwarmException>(() => SpecParser.ParseCpus(text));

    [Theory]
    [InlineData("web:80", "web", 80, 0, PortConfig.Types.Protocol.Tcp, PublishMode.Ingress)]
    [InlineData("dns:53/udp:5353", "dns", 53, 5353, PortConfig.Types.Protocol.Udp, PublishMode.Ingress)]
    [InlineData("target=80;published=8080;mode=host;protocol=sctp;name=w", "w", 80, 8080, PortConfig.Types.Protocol.Sctp, PublishMode.Host)]
    public void Port_BothForms_AreRead(
        string text,
        string name,
        uint target,
        uint published,
        PortConfig.Types.Protocol protocol,
        PublishMode mode
    ) =>
        Assert.Equal(
            new PortConfig
            {
                Name = name,
                TargetPort = target,
                PublishedPort = published,
                Protocol = protocol,
                PublishMode = mode,
            },
            PortText.Parse(text)
        );

    [Theory]
    [InlineData("80")]
    [InlineData("web:eighty")]
    [InlineData("web:80/icmp")]
    [InlineData("web:80/tcp:80/udp")]
    [InlineData("web:70000")]
    [InlineData("target=80;mode=both")]
    [InlineData("aim=80")]
    [InlineData("target=80;target=81")]
    public void Port_NeitherForm_IsRejected(string text) => Assert.Throws<SwarmException>(() => PortText.Parse(text));

    [Theory]
    [InlineData("web:80:8080,dns:53/udp", "8080 0")]
    [InlineData("target=80;mode=host,target=81;published=8081", "0 8081")]
    [InlineData("target=80,published=8080,mode=host", "8080")]
    public void Ports_InOneValue_AreRead(string text, string published) =>
        Assert.Equal(published, string.Join(' ', PortText.ParseAll(text).Select(static p => p.PublishedPort)));

    [Fact]
    public void MountFields_OfDocker_AreRead()
    {
        Assert.Equal(
            new Mount
            {
                Type = MountType.Volume,
                Source = "data",
                Target = "/a,b",
                Readonly = true,
                VolumeOptions = new Mount.Types.VolumeOptions
                {
                    Nocopy = true,
                    Labels = { ["k"] = "v" },
                    DriverConfig = new Driver { Name = "local", Options = { ["o"] = "addr=10.0.0.1,rw" } },
                },
            },
            MountText.Parse(
                "src=data,\"dst=/a,b\",readonly,volume-nocopy,volume-label=k=v,volume-driver=local,\"volume-opt=o=addr=10.0.0.1,rw\""
            )
        );
        Assert.Equal(
            Mount.Types.BindOptions.Types.Propagation.Rshared,
            MountText.Parse("type=bind,source=/a,target=/b,bind-propagation=rshared").BindOptions.Propagation
        );
    }

    [Theory]
    [InlineData("bind-nonrecursive", true, false, false)]
    [InlineData("bind-recursive=enabled", false, false, false)]
    [InlineData("bind-recursive=disabled", true, false, false)]
    [InlineData("bind-recursive=writable", false, true, false)]
    [InlineData("bind-recursive=readonly", false, false, true)]
    public void MountFields_OfABind_AreRead(string field, bool isFlat, bool isWritable, bool isReadOnly)
    {
        Mount mount = MountText.Parse($"type=bind,source=.,target=/b,consistency=cached,readonly=T,{field}");

        Assert.Equal((Environment.CurrentDirectory, true), (mount.Source, mount.Readonly));
        Assert.Equal(
            new Mount.Types.BindOptions
            {
                Nonrecursive = isFlat,
                Readonlynonrecursive = isWritable,
                Readonlyforcerecursive = isReadOnly,
            },
            mount.BindOptions
        );
    }

    [Fact]
    public void MountFields_SubpathOfAVolume_IsRead() =>
        Assert.Equal("a/b", MountText.Parse("source=data,target=/a,volume-subpath=a/b").VolumeOptions.Subpath);

    [Theory]
    [InlineData("source=data")]
    [InlineData("type=disk,target=/a")]
    [InlineData("type=bind,source=/a,target=/a,bind-recursive=maybe")]
    [InlineData("type=1,target=/a")]
    [InlineData("target=/a,colour=red")]
    [InlineData("target=/a,readonly=maybe")]
    [InlineData("type=volume,target=/a,tmpfs-size=1m")]
    [InlineData("type=bind,source=/a,target=/a,bind-propagation=up")]
    public void MountFields_Others_AreRejected(string text) => Assert.Throws<SwarmException>(() => MountText.Parse(text));
}
