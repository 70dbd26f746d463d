// SPDX-License-Identifier: Apache-2.0
using System.Numerics;
using CsCheck;
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

public sealed class SwarmIdTests
{
    [Fact]
    public void Format_AllZero_SetsTheTopBitAndDropsTheFirstDigit()
    {
        // 2^135 has 27 digits in base 36, computed here by plain division.
        BigInteger value = BigInteger.One << 135;
        string digits = "";
        while (!value.IsZero)
        {
            digits = "0123456789abcdefghijklmnopqrstuvwxyz"[(int)(value % 36)] + digits;
            value /= 36;
        }

        Assert.Equal(27, digits.Length);
        Assert.Equal(digits[1..26], SwarmId.Format(new byte[17]));
    }

    [Fact]
    public void Format_AnyBytes_IsAnId() =>
        Gen
            .Byte.Array[17]
            .Seeded()
            .Sample(bytes =>
            {
                string id = SwarmId.Format(bytes);
                Assert.Equal(SwarmId.Length, id.Length);
                Assert.True(ObjectNaming.IsId(id));
            });

    [Theory]
    [InlineData(0ul, "00000000")]
    [InlineData((36ul * 36) + 35, "0000010z")]
    [InlineData(ulong.MaxValue, "1264sgsf")]
    public void Format_WithAnOrder_EndsWithItsDigits(ulong order, string end)
    {
        byte[] random = [.. Enumerable.Range(0, 17).Select(static i => (byte)i)];

        string id = SwarmId.Format(random, order);

        Assert.Equal(SwarmId.Format(random)[..^SwarmId.OrderLength] + end, id);
    }

    [Theory]
    [InlineData(16)]
    [InlineData(18)]
    public void Format_WrongLength_IsRejected(int length) => Assert.Throws<ArgumentException>(() => SwarmId.Format(new byte[length]));

    [Theory]
    [InlineData("tqr7m0asrpeqxzhkxm08ikz6z", true)]
    [InlineData("tqr7m0asrpeqxzhkxm08ikz6", false)]
    [InlineData("tqr7m0asrpeqxzhkxm08ikz6zz", false)]
    [InlineData("Tqr7m0asrpeqxzhkxm08ikz6z", false)]
    [InlineData("tqr7m0asrpeqxzhkxm08ik-6z", false)]
    [InlineData("", false)]
    public void IsValid_KnowsTheForm(string text, bool valid) => Assert.Equal(valid, ObjectNaming.IsId(text));

    [Fact]
    public void SystemSource_DoesNotRepeat() =>
        Assert.Equal(1000, Enumerable.Range(0, 1000).Select(_ => IIdGenerator.Default.NewId()).Distinct().Count());

    [Fact]
    public void Base36_PadsToTheWidth()
    {
        Assert.Equal("00000", SwarmId.FormatBase36([], 5));
        Assert.Equal("0000z", SwarmId.FormatBase36([35], 5));
        Assert.Equal("00010", SwarmId.FormatBase36([36], 5));
        Assert.Equal("1ekv", SwarmId.FormatBase36([1, 0, 0x0f], 2));
    }

    [Fact]
    public void Base36_AnyLength_IsTheSameNumber()
    {
        var random = new SeededRandom(1);
        for (int length = 0; length <= 70; length++)
        {
            byte[] bytes = new byte[length];
            random.NextBytes(bytes);
            BigInteger read = SwarmId
                .FormatBase36(bytes, 1)
                .Aggregate(BigInteger.Zero, static (n, c) => (n * 36) + (char.IsAsciiDigit(c) ? c - '0' : c - 'a' + 10));
            Assert.Equal(new BigInteger(bytes, isUnsigned: true, isBigEndian: true), read);
        }
    }
}
