// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Rpc.Tests;

public sealed class UnlockKeyTests
{
    // The bytes 0 to 31 in SwarmKit's format.
    private const string Known = "SWMKEY-1-AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8";

    [Fact]
    public void Text_IsThatOfSwarmKit_AndIsReadBack()
    {
        UnlockKey key = UnlockKey.FromBytes([.. Enumerable.Range(0, 32).Select(static i => (byte)i)]);
        Assert.Equal(Known, key.Text);
        Assert.Equal(key, UnlockKey.Parse($"  {Known}\n"));
        Assert.Equal(key.GetHashCode(), UnlockKey.Parse(Known).GetHashCode());
        Assert.Equal(32, key.ToByteString().Length);
        Assert.DoesNotContain("AAEC", key.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void Create_IsAnotherEachTime()
    {
        UnlockKey[] keys = [.. Enumerable.Range(0, 20).Select(static _ => UnlockKey.Create(CertificateIssuer.Default))];
        Assert.Equal(20, keys.Distinct().Count());
        Assert.All(keys, static k => Assert.Equal(52, k.Text.Length));
        Assert.All(keys, static k => Assert.Equal(k, UnlockKey.Parse(k.Text)));
    }

    [Theory]
    [InlineData(null, "is empty")]
    [InlineData("  ", "is empty")]
    [InlineData("SWMTKN-1-abc-def", "join token")]
    [InlineData("swmkey-1-AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8", "does not start with SWMKEY-1-")]
    [InlineData("SWMKEY-2-AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8", "does not start with SWMKEY-1-")]
    [InlineData("SWMKEY-1-AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh", "has 43 characters")]
    [InlineData("SWMKEY-1-AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=", "has 43 characters")]
    [InlineData("SWMKEY-1-AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh_", "contains only letters")]
    [InlineData("SWMKEY-1-AAECAwQFBgcICQoLDA0ODxARE MUFRYXGBkaGxwdHh8", "contains only letters")]
    public void Parse_SomethingElse_SaysWhatAndHowToGetOne_AndNotTheKey(string? text, string why)
    {
        SwarmException e = Assert.Throws<SwarmException>(() => UnlockKey.Parse(text));
        Assert.Equal(SwarmErrorCode.InvalidArgument, e.Code);
        Assert.Contains(why, e.Message, StringComparison.Ordinal);
        Assert.Contains("swarmctl cluster unlock-key", e.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("AAECAw", e.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(31)]
    [InlineData(33)]
    public void FromBytes_OfAnotherNumber_IsRejected(int bytes) =>
        Assert.Contains(
            "32 bytes",
            Assert.Throws<SwarmException>(() => UnlockKey.FromBytes(new byte[bytes])).Message,
            StringComparison.Ordinal
        );
}
