// SPDX-License-Identifier: Apache-2.0
using System.Reflection;

namespace Swarm.Core.Tests;

/// <summary>Checks that every string validation rule rejects at least one input, with its reason.</summary>
public sealed class TextRulesTests
{
    private static readonly Dictionary<string, Action> _rejected = new(StringComparer.Ordinal)
    {
        [TextRules.Quote.Id] = static () => SpecParser.SplitFields("\"a,b"),
        [TextRules.Duration.Id] = static () => GoDuration.Parse("5"),
        [TextRules.Bytes.Id] = static () => SpecParser.ParseBytes("12x"),
        [TextRules.Cpus.Id] = static () => SpecParser.ParseCpus("x"),
        [TextRules.CpuDigits.Id] = static () => SpecParser.ParseCpus("0.0000000001"),
        [TextRules.Ratio.Id] = static () => SpecParser.ParseRatio("1.1"),
        [TextRules.FileMode.Id] = static () => SpecParser.ParseMode("9", "0777"),
        [TextRules.PortForm.Id] = static () => PortText.Parse("80"),
        [TextRules.DuplicatePortField.Id] = static () => PortText.Parse("target=80,target=81"),
        [TextRules.PortNumber.Id] = static () => PortText.Parse("web:70000"),
        [TextRules.PortProtocol.Id] = static () => PortText.Parse("web:80/icmp"),
        [TextRules.PortProtocols.Id] = static () => PortText.Parse("web:80/tcp:80/udp"),
        [TextRules.PortMode.Id] = static () => PortText.Parse("target=80,mode=both"),
        [TextRules.PublishForm.Id] = static () => PublishText.Parse("published=30000"),
        [TextRules.PublishRange.Id] = static () => PublishText.Parse("30000-30002:80-81"),
        [TextRules.PublishAddress.Id] = static () => PublishText.Parse("web:30000:80"),
        [TextRules.PublishLocal.Id] = static () => PublishText.Parse("target=80,mode=host,local=true"),
        [TextRules.PublishKeepAddress.Id] = static () => PublishText.Parse("target=80,mode=host,keep-address=false"),
        [TextRules.Subnet.Id] = static () => SpecParser.ParseSubnet("10.5.0.0"),
        [TextRules.Address.Id] = static () => SpecParser.ParseAddress("router"),
        [TextRules.MountField.Id] = static () => MountText.Parse("target=/a,colour=red"),
        [TextRules.MountTarget.Id] = static () => MountText.Parse("source=data"),
        [TextRules.MountType.Id] = static () => MountText.Parse("type=disk,target=/a"),
        [TextRules.MountPropagation.Id] = static () => MountText.Parse("type=bind,source=/a,target=/a,bind-propagation=up"),
        [TextRules.MountOptions.Id] = static () => MountText.Parse("type=volume,target=/a,tmpfs-size=1m"),
        [TextRules.TrueOrFalse.Id] = static () => MountText.Parse("target=/a,readonly=maybe"),
        [TextRules.ExternalCa.Id] = static () => SpecParser.ParseExternalCa("url=https://ca:8888", static _ => ""),
        [TextRules.Host.Id] = static () => SpecParser.ParseHost("database"),
        [TextRules.RegistryCredentials.Id] = static () => RegistryCredentials.Decode("x"),
        [TextRules.SecurityOption.Id] = static () => SecurityText.Apply(new Api.ContainerSpec(), "privileged"),
        [TextRules.SeccompProfile.Id] = static () => SecurityText.Apply(new Api.ContainerSpec(), "seccomp={"),
        [TextRules.Spread.Id] = static () => SpecParser.ParsePreference("spread=zone"),
    };

    private static readonly SpecRule[] _rules =
    [
        .. typeof(TextRules).GetFields(BindingFlags.Public | BindingFlags.Static).Select(static f => (SpecRule)f.GetValue(null)!),
        TextRules.PublishRange,
        TextRules.PublishLocal,
        TextRules.PublishKeepAddress,
    ];

    public static TheoryData<string> Ids => [.. _rules.Select(static r => r.Id)];

    [Theory]
    [MemberData(nameof(Ids))]
    public void Rule_RejectsAText_WithItsReasonAndMessage(string id)
    {
        SpecRule rule = _rules.Single(r => r.Id == id);

        SwarmException error = Assert.Throws<SwarmException>(_rejected[id]);

        Assert.Equal((id, rule.Code), (error.Reason, error.Code));
        Assert.Equal(rule.Rejection([.. error.Arguments]).Message, error.Message);
    }

    [Fact]
    public void Hosts_AreRead()
    {
        Assert.Equal("fe80::1 database", SpecParser.ParseHost("database:fe80::1"));
    }

    [Fact]
    public void ExternalCas_AreRead()
    {
        Api.ExternalCA authority = SpecParser.ParseExternalCa(
            "protocol=cfssl,url=https://ca:8888/sign,cacert=/ca.pem,label=web",
            static file => $"content of {file}"
        );

        Assert.Equal("https://ca:8888/sign", authority.Url);
        Assert.Equal("content of /ca.pem", authority.CaCert.ToStringUtf8());
        Assert.Equal("web", authority.Options["label"]);
    }
}
