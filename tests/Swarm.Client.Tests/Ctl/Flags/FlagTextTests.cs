// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using Swarm.Api;
using Swarm.Core;
using Swarm.Samples.Swarmctl;
using MountType = Swarm.Api.Mount.Types.Type;

namespace Swarm.Ctl.Tests;

public sealed class FlagTextTests
{
    private static readonly Dictionary<string, Action> _rejected = new(StringComparer.Ordinal)
    {
        [FlagRules.NetworkFormat.Id] = static () => FlagText.ParseNetworks("alias=db"),
        [FlagRules.MountFormat.Id] = static () => FlagText.ParseMount(MountType.Bind, "/a"),
        [FlagRules.TmpfsFormat.Id] = static () => FlagText.ParseTmpfs("/t:depth=3"),
        [FlagRules.FileFormat.Id] = static () => FileReference.ParseAll("name:"),
        [FlagRules.FileField.Id] = static () => FileReference.ParseAll("source=a,colour=red"),
        [FlagRules.FileSource.Id] = static () => FileReference.ParseAll("target=a"),
        [FlagRules.FileOwner.Id] = static () => FileReference.ParseAll("source=a,uid=me"),
        [FlagRules.Ulimit.Id] = static () => FlagText.ParseUlimit("nofile=1:2:3"),
        [FlagRules.GenericResource.Id] = static () => FlagText.ParseGenericResource("gpu=many"),
    };

    public static TheoryData<string> RuleIds =>
        [.. typeof(FlagRules).GetFields(BindingFlags.Public | BindingFlags.Static).Select(static f => ((SpecRule)f.GetValue(null)!).Id)];

    [Theory]
    [MemberData(nameof(RuleIds))]
    public void Rule_RejectsAValue_WithItsReason(string id) => Assert.Equal(id, Assert.Throws<SwarmException>(_rejected[id]).Reason);

    [Fact]
    public void Limits_AreRead()
    {
        Assert.Equal((1024L, 1024L), (FlagText.ParseUlimit("nofile=1024").Soft, FlagText.ParseUlimit("nofile=1024").Hard));
        Assert.Equal(2L, FlagText.ParseGenericResource("gpu=2").DiscreteResourceSpec.Value);
    }

    [Fact]
    public void Tmpfs_ShortAndLongForm_AreEqual() =>
        Assert.Equal(
            FlagText.ParseTmpfs("/t:size=64m;mode=1777"),
            SpecParser.ParseMount("type=tmpfs,target=/t,tmpfs-size=64m,tmpfs-mode=1777")
        );

    [Fact]
    public void Mount_Forms_AreRead()
    {
        Assert.Equal(
            new Mount
            {
                Type = MountType.Bind,
                Source = "/a",
                Target = "/b",
                Readonly = true,
            },
            FlagText.ParseMount(MountType.Bind, "/a:/b:ro")
        );
        Mount tmpfs = FlagText.ParseTmpfs("/t:size=64m;mode=1777;ro");
        Assert.True(tmpfs.Readonly);
        Assert.Equal(64 << 20, tmpfs.TmpfsOptions.SizeBytes);
        Assert.Equal(0x3FFu, tmpfs.TmpfsOptions.Mode);
    }

    [Theory]
    [InlineData("/a")]
    [InlineData("/a:/b:rx")]
    [InlineData(":/b")]
    public void Mount_OtherForms_AreRejected(string text) =>
        Assert.Throws<SwarmException>(() => FlagText.ParseMount(MountType.Volume, text));

    [Theory]
    [InlineData(":size=1")]
    [InlineData("/t:depth=3")]
    [InlineData("/t:mode=9")]
    [InlineData("/t:mode=17777")]
    public void Tmpfs_OtherForms_AreRejected(string text) => Assert.Throws<SwarmException>(() => FlagText.ParseTmpfs(text));

    [Theory]
    [InlineData("back", "back[]")]
    [InlineData("back,front", "back[] front[]")]
    [InlineData("back,alias=db,alias=store,front", "back[db store] front[]")]
    [InlineData("name=back,alias=db", "back[db]")]
    public void Networks_HaveTheirAliases(string text, string networks) =>
        Assert.Equal(
            networks,
            string.Join(' ', FlagText.ParseNetworks(text).Select(static n => $"{n.Target}[{string.Join(' ', n.Aliases)}]"))
        );

    [Fact]
    public void Networks_DriverOption_BelongsToItsNetwork() =>
        Assert.Equal(
            new NetworkAttachmentConfig { Target = "back", DriverAttachmentOpts = { ["priority"] = "1" } },
            Assert.Single(FlagText.ParseNetworks("back,driver-opt=priority=1"))
        );

    [Theory]
    [InlineData("")]
    [InlineData("back,")]
    [InlineData("alias=db")]
    [InlineData("back,alias=")]
    [InlineData("back,colour=red")]
    public void Networks_OtherText_IsRejected(string text) =>
        Assert.Equal(FlagRules.NetworkFormat.Id, Assert.Throws<SwarmException>(() => FlagText.ParseNetworks(text)).Reason);
}
