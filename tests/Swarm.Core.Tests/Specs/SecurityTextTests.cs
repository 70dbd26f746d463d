// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api;
using Swarm.Core.Internal;
using SeccompMode = Swarm.Api.Privileges.Types.SeccompOpts.Types.SeccompMode;

namespace Swarm.Core.Tests;

/// <summary>Tests the string formats of security options and registry credentials.</summary>
public sealed class SecurityTextTests
{
    [Theory]
    [InlineData("no-new-privileges")]
    [InlineData("seccomp=unconfined")]
    [InlineData("apparmor=unconfined")]
    [InlineData("apparmor=my-profile")]
    [InlineData("label=disable")]
    [InlineData("label=type:svirt_t")]
    public void Apply_Option_IsFormattedInTheSameWay(string text)
    {
        var spec = new ContainerSpec();

        SecurityText.Apply(spec, text);

        Assert.Equal([text], SecurityText.Format(spec));
    }

    [Fact]
    public void Apply_SeveralOptions_AreCombined()
    {
        var spec = new ContainerSpec();
        foreach (
            string text in new[]
            {
                "no-new-privileges:true",
                """seccomp={"defaultAction":"SCMP_ACT_ALLOW"}""",
                "label=user:u",
                "label=level:s0",
                "credentialspec=file://a.json",
            }
        )
        {
            SecurityText.Apply(spec, text);
        }

        Privileges privileges = spec.Privileges;
        Assert.True(privileges.NoNewPrivileges);
        Assert.Equal(
            (SeccompMode.Custom, """{"defaultAction":"SCMP_ACT_ALLOW"}"""),
            (privileges.Seccomp.Mode, privileges.Seccomp.Profile.ToStringUtf8())
        );
        Assert.Equal(
            ("u", "s0", "a.json"),
            (privileges.SelinuxContext.User, privileges.SelinuxContext.Level, privileges.CredentialSpec.File)
        );
    }

    [Fact]
    public void Apply_DefaultProfile_RemovesTheOldOne()
    {
        var spec = new ContainerSpec();
        SecurityText.Apply(spec, "apparmor=my-profile");

        SecurityText.Apply(spec, "apparmor=docker-default");

        Assert.Empty(SecurityText.Format(spec));
        Assert.Empty(spec.Labels);
    }

    [Theory]
    [InlineData("privileged")]
    [InlineData("apparmor=")]
    [InlineData("label=colour:red")]
    [InlineData("label=type:")]
    [InlineData("credentialspec=a.json")]
    [InlineData("no-new-privileges=maybe")]
    public void Apply_UnknownOption_IsRejected(string text) =>
        Assert.Equal(
            TextRules.SecurityOption.Id,
            Assert.Throws<SwarmException>(() => SecurityText.Apply(new ContainerSpec(), text)).Reason
        );

    [Fact]
    public void RegistryCredentials_Encoded_AreDecoded()
    {
        var credentials = new RegistryCredentials
        {
            Username = "ada",
            Password = "pässword?>",
            ServerAddress = "registry.example.com",
        };

        string text = credentials.Encode();

        Assert.Equal(0, text.Length % 4);
        Assert.Equal(credentials, RegistryCredentials.Decode(text));
        Assert.Equal(credentials, RegistryCredentials.Decode(text.Replace('-', '+').Replace('_', '/')));
        Assert.DoesNotContain("pässword", credentials.ToString(), StringComparison.Ordinal);
    }

    // Every form that Docker clients send.
    [Theory]
    [InlineData("""{"auth":"YWRhOnB3Og=="}""", "ada", "pw:", "")]
    [InlineData("""{"username":"ada","password":"pw:","auth":"eDp5"}""", "ada", "pw:", "")]
    [InlineData("""{"username":"ada","password":"pw:","auth":"no base64"}""", "ada", "pw:", "")]
    [InlineData("""{"registrytoken":"t"}""", "", "", "t")]
    public void RegistryCredentials_OfOtherClients_AreDecoded(string json, string user, string password, string token)
    {
        RegistryCredentials decoded = RegistryCredentials.Decode(Convert.ToBase64String(Encoding.UTF8.GetBytes(json)));

        Assert.Equal((user, password, token), (decoded.Username, decoded.Password, decoded.RegistryToken));
        Assert.Equal(decoded, RegistryCredentials.Decode(decoded.Encode()));
    }
}
