// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;

namespace Swarm.Agent.Networking.Tests.Gossip;

public sealed class GossipCipherTests
{
    private static readonly byte[] Nonce = new byte[GossipCipher.NonceBytes];

    /// <summary>Test case 2 from the GCM specification, plus the version and nonce that the protocol adds.</summary>
    [Fact]
    public void EncryptPacket_KnownValues_HasTheFormatOfTheProtocol()
    {
        using GossipCipher cipher = Create(0);

        byte[] packet = cipher.EncryptPacket(new byte[16], Nonce);

        Assert.Equal(
            "01" + "000000000000000000000000" + "0388dace60b6a392f328c2b971b2fe78" + "ab6e47d42cec13bdf53a67b21257bddf",
            Convert.ToHexStringLower(packet)
        );
    }

    [Fact]
    public void Stream_HasAHeaderWithItsLength_WhichIsProtected()
    {
        using GossipCipher cipher = Create(1);
        byte[] stream = cipher.EncryptStream("hello"u8, Nonce);

        byte[] header = [10, 0, 0, 0, 5 + GossipCipher.Overhead];
        Assert.Equal(header, stream[..GossipCipher.HeaderBytes]);
        Assert.Equal(stream.Length - GossipCipher.HeaderBytes, GossipCipher.ReadLength(stream, 1000));
        Assert.Null(GossipCipher.ReadLength(stream, 10));
        Assert.Equal("hello"u8.ToArray(), cipher.DecryptStream(stream.AsSpan(0, 5), stream.AsSpan(5)));
        Assert.Null(cipher.DecryptStream([10, 0, 0, 0, 0], stream.AsSpan(5)));
    }

    [Fact]
    public void Keys_AreReplacedWithoutLostPackets()
    {
        using GossipCipher before = Create(1, 2, 3);
        using GossipCipher after = Create(2, 3, 4);

        Assert.NotNull(after.DecryptPacket(after.EncryptPacket("x"u8, Nonce)));
        Assert.NotNull(before.DecryptPacket(after.EncryptPacket("x"u8, Nonce)));
        Assert.Null(after.DecryptPacket(before.EncryptPacket("x"u8, Nonce)));

        // That's why members only switch to a key once everyone has it: they encrypt with the second key, not the oldest.
        using GossipCipher second = Create(2, 1, 3);
        Assert.NotNull(after.DecryptPacket(second.EncryptPacket("x"u8, Nonce)));
    }

    [Fact]
    public void Decrypt_CorruptPackets_ReturnsNull()
    {
        using GossipCipher cipher = Create(1);
        byte[] packet = cipher.EncryptPacket("hello"u8, Nonce);
        for (int i = 0; i < packet.Length; i++)
        {
            byte[] damaged = [.. packet];
            damaged[i] ^= 1;
            Assert.Null(cipher.DecryptPacket(damaged));
            Assert.Null(cipher.DecryptPacket(packet.AsSpan(0, i)));
        }
    }

    [Fact]
    public void Constructor_WrongKeys_Throws()
    {
        Assert.Throws<ArgumentException>(() => new GossipCipher([]));
        Assert.Throws<CryptographicException>(() => new GossipCipher([new byte[15]]));
    }

    private static GossipCipher Create(params byte[] keys) =>
        new([.. keys.Select(static k => new ReadOnlyMemory<byte>([.. Enumerable.Repeat(k, 16)]))]);
}
