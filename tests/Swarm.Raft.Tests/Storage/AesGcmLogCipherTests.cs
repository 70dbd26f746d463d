// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Storage;

/// <summary>Tests the production cipher.</summary>
public sealed class AesGcmLogCipherTests : DiskTestBase
{
    private static readonly byte[] One = [.. Enumerable.Repeat((byte)1, 32)];
    private static readonly byte[] Two = [.. Enumerable.Repeat((byte)2, 32)];

    [Fact]
    public void Encrypt_Open_GivesTheTextBack_FromAnyStart()
    {
        byte[] first = Encrypt(new AesGcmLogCipher(1, One), "text", "place");
        byte[] second = Encrypt(new AesGcmLogCipher(1, One), "text", "place");

        Assert.NotEqual(first, second);
        Assert.Equal(-1, first.AsSpan().IndexOf("text"u8));
        var later = new AesGcmLogCipher(1, One);
        Assert.Equal("text", OpenText(later, 1, first, "place"));
        Assert.Equal("text", OpenText(later, 1, second, "place"));
        Assert.Equal("text", OpenText(later, 1, first, "place"));
    }

    [Fact]
    public void Open_AnyBitChanged_OrAnotherPlace_OrAnotherKey_IsRejected()
    {
        using var cipher = new AesGcmLogCipher(1, One);
        byte[] good = Encrypt(cipher, "text", "place");
        for (int bit = 0; bit < good.Length * 8; bit++)
        {
            byte[] bad = [.. good];
            bad[bit / 8] ^= (byte)(1 << (bit % 8));
            Assert.ThrowsAny<CryptographicException>(() => OpenText(cipher, 1, bad, "place"));
        }

        Assert.ThrowsAny<CryptographicException>(() => OpenText(cipher, 1, good, "other"));
        Assert.ThrowsAny<CryptographicException>(() => OpenText(cipher, 1, good[..39], "place"));
        Assert.ThrowsAny<CryptographicException>(() => OpenText(new AesGcmLogCipher(1, Two), 1, good, "place"));
        Assert.ThrowsAny<CryptographicException>(() => OpenText(new AesGcmLogCipher(2, Two), 1, good, "place"));
        Assert.Equal("text", OpenText(cipher, 1, good, "place"));
    }

    [Fact]
    public void Encrypt_ManyThreads_NoPairOfSaltAndNumberIsUsedTwice_AlsoWhenSessionsAreFull()
    {
        using var cipher = new AesGcmLogCipher(null, maxEncryptions: 100);
        cipher.Add(1, One);
        cipher.Use(1);
        string[][] seen = new string[4][];
        Parallel.For(0, seen.Length, thread =>
            seen[thread] = [.. Enumerable.Range(0, 5000).Select(_ => Convert.ToHexString(Encrypt(cipher, "x", "place").AsSpan(1, 24)))]
        );

        string[] all = [.. seen.SelectMany(s => s)];
        Assert.Equal(20_000, all.Distinct().Count());
        Assert.True(all.Select(s => s[..32]).Distinct().Count() >= 200);
    }

    [Fact]
    public void Encrypt_Open_AllocateNothing()
    {
        using var cipher = new AesGcmLogCipher(1, One);
        byte[] text = new byte[1000 + cipher.Overhead];
        byte[] associated = new byte[17];
        // The runtime occasionally allocates, for example to recompile a method. An allocation by the cipher would show up in every round.
        long min = long.MaxValue;
        for (int round = 0; round < 10; round++)
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            for (int i = 0; i < 1000; i++)
            {
                cipher.Encrypt(text, associated);
                cipher.Decrypt(1, text, associated);
            }

            min = Math.Min(min, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        Assert.Equal(0, min);
    }

    [Fact]
    public void Keys_AreKnownUsedAndForgotten()
    {
        using var cipher = new AesGcmLogCipher();
        Assert.Equal(0u, cipher.CurrentKeyId);
        Assert.Throws<CryptographicException>(() => Encrypt(cipher, "text", "place"));
        cipher.Add(1, One);
        cipher.Add(2, Two);
        cipher.Add(2, Two);
        cipher.Use(1);
        byte[] old = Encrypt(cipher, "old", "place");
        cipher.Use(2);
        Assert.Equal(2u, cipher.CurrentKeyId);
        Assert.Equal("old", OpenText(cipher, 1, old, "place"));

        Assert.Throws<ArgumentException>(() => cipher.Remove(2));
        Assert.Throws<ArgumentException>(() => cipher.Add(2, One));
        Assert.Throws<ArgumentException>(() => cipher.Add(3, One.AsSpan(1)));
        Assert.Throws<ArgumentOutOfRangeException>(() => cipher.Add(0, One));
        Assert.Throws<ArgumentException>(() => cipher.Use(3));
        cipher.Remove(1);
        cipher.Remove(1);
        Assert.False(cipher.HasKey(1));
        Assert.True(cipher.HasKey(2));
        Assert.ThrowsAny<CryptographicException>(() => OpenText(cipher, 1, old, "place"));
    }

    [Fact]
    public void Log_OfManyStarts_IsRead_ThoughMoreSaltsThanAreRemembered()
    {
        for (ulong start = 1; start <= 100; start++)
        {
            using RaftDisk disk = Open(new AesGcmLogCipher(1, One));
            disk.Write(Entries(1, start, 1), new HardState(1, 0, start));
            disk.Sync();
        }

        RaftRecovery found = Recover(new AesGcmLogCipher(1, One));
        Assert.Equal(100, found.State.Entries.Length);
        Assert.Equal(Data(1, 100, 10), found.State.Entries.Span[99].Data.ToArray());
    }

    [Fact]
    public void Log_WithAnotherKeyOfThatNumber_SaysFileOffsetAndWhy()
    {
        Open(new AesGcmLogCipher(1, One)).Dispose();

        LogCorruptedException e = Assert.Throws<LogCorruptedException>(() => Open(new AesGcmLogCipher(1, Two)));
        Assert.Equal((PathOf("0000000000000001.log"), 32L), (e.File, e.Offset));
        Assert.Contains("cannot be decrypted with key 1", e.Message, StringComparison.Ordinal);

        LogKeyException k = Assert.Throws<LogKeyException>(() => Open(new AesGcmLogCipher(2, Two)));
        Assert.Equal((PathOf("0000000000000001.log"), 32L, 1u), (k.File, k.Offset, k.KeyId));
        Assert.Contains("Add this directory's keys to the cipher", k.Message, StringComparison.Ordinal);
    }

    private static byte[] Encrypt(AesGcmLogCipher cipher, string text, string place)
    {
        byte[] bytes = [.. System.Text.Encoding.UTF8.GetBytes(text), .. new byte[cipher.Overhead]];
        Assert.Equal(cipher.CurrentKeyId, cipher.Encrypt(bytes, System.Text.Encoding.UTF8.GetBytes(place)));
        return bytes;
    }

    private static string OpenText(AesGcmLogCipher cipher, uint key, byte[] encryptedText, string place)
    {
        byte[] copy = [.. encryptedText];
        cipher.Decrypt(key, copy, System.Text.Encoding.UTF8.GetBytes(place));
        return System.Text.Encoding.UTF8.GetString(copy.AsSpan(0, copy.Length - cipher.Overhead));
    }
}
