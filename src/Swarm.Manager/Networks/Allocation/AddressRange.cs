// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Swarm.Manager;

/// <summary>A CIDR range such as <c>10.0.1.0/24</c>. Addresses are stored as integers for comparison and arithmetic.</summary>
/// <param name="IsIPv6">Whether this is an IPv6 range.</param>
/// <param name="First">The first address.</param>
/// <param name="PrefixLength">The prefix length in bits.</param>
internal readonly record struct AddressRange(bool IsIPv6, UInt128 First, int PrefixLength)
{
    /// <summary>The last address.</summary>
    public UInt128 Last => First | Mask(HostBits);

    /// <summary>The number of bits after the prefix.</summary>
    public int HostBits => (IsIPv6 ? 128 : 32) - PrefixLength;

    /// <summary>Parses CIDR notation such as <c>10.0.1.0/24</c> or <c>10.0.1.5/24</c>. Returns null if the string is invalid.</summary>
    public static AddressRange? TryParse(string text)
    {
        int slash = text.IndexOf('/', StringComparison.Ordinal);
        return
            slash > 0
            && int.TryParse(text.AsSpan(slash + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int length)
            && TryParseAddress(text, out bool isIPv6, out UInt128 address)
            && length <= (isIPv6 ? 128 : 32)
            ? new AddressRange(isIPv6, address & ~Mask((isIPv6 ? 128 : 32) - length), length)
            : null;
    }

    /// <summary>Parses an address, for example <c>10.0.1.5</c> or <c>10.0.1.5/24</c>.</summary>
    public static bool TryParseAddress(string text, out bool isIPv6, out UInt128 address)
    {
        int slash = text.IndexOf('/', StringComparison.Ordinal);
        isIPv6 = false;
        address = UInt128.Zero;
        if (!IPAddress.TryParse(text.AsSpan(0, slash < 0 ? text.Length : slash), out IPAddress? parsed))
        {
            return false;
        }

        isIPv6 = parsed.AddressFamily == AddressFamily.InterNetworkV6;
        Span<byte> bytes = stackalloc byte[16];
        bytes.Clear();
        parsed.TryWriteBytes(isIPv6 ? bytes : bytes[12..], out _);
        address = BinaryPrimitives.ReadUInt128BigEndian(bytes);
        return true;
    }

    public bool Contains(bool isIPv6, UInt128 address) => isIPv6 == IsIPv6 && address >= First && address <= Last;

    /// <summary>Formats an address in the CIDR notation used by network attachments, for example <c>10.0.1.5/24</c>.</summary>
    public string Format(UInt128 address) => string.Create(CultureInfo.InvariantCulture, $"{FormatAddress(address)}/{PrefixLength}");

    /// <summary>Formats an address without the prefix length, for example <c>10.0.1.5</c>.</summary>
    public string FormatAddress(UInt128 address)
    {
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, address);
        return new IPAddress(IsIPv6 ? bytes : bytes[12..]).ToString();
    }

    public override string ToString() => Format(First);

    private static UInt128 Mask(int bits) => bits == 0 ? UInt128.Zero : UInt128.MaxValue >> (128 - bits);
}
