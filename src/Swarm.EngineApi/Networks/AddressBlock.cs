// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Swarm.EngineApi.Networks;

/// <summary>An IP address and prefix length as sent by a client. Host bits may be set.</summary>
/// <param name="Length">The number of bits in the prefix.</param>
internal readonly record struct AddressBlock(IPAddress Address, int Length)
{
    private const int BitsPerByte = 8;

    /// <summary>Gets the block with its host bits cleared.</summary>
    public AddressBlock Masked => this with { Address = Mask(Address, Length) };

    /// <summary>Gets the name of the address family: IPv4 or IPv6.</summary>
    public string Family => GetFamily(Address);

    /// <summary>Gets an address's family name: IPv4 or IPv6.</summary>
    public static string GetFamily(IPAddress address) => address.AddressFamily == AddressFamily.InterNetworkV6 ? "IPv6" : "IPv4";

    /// <summary>Parses a CIDR block such as 10.0.0.0/24.</summary>
    /// <returns>True if parsing succeeded.</returns>
    public static bool TryParse(string text, out AddressBlock block)
    {
        int slash = text.IndexOf('/', StringComparison.Ordinal);
        if (
            slash > 0
            && TryParseAddress(text[..slash], out IPAddress? address)
            && int.TryParse(text.AsSpan(slash + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int length)
            && length <= address.GetAddressBytes().Length * BitsPerByte
        )
        {
            block = new AddressBlock(address, length);
            return true;
        }

        block = default;
        return false;
    }

    /// <summary>Parses an IP address, rejecting the shorthand forms that .NET accepts, such as "1" for 0.0.0.1.</summary>
    /// <returns>True if parsing succeeded.</returns>
    public static bool TryParseAddress(string text, [NotNullWhen(true)] out IPAddress? address)
    {
        address = null;
        return (text.Contains(':', StringComparison.Ordinal) || text.AsSpan().Count('.') == 3) && IPAddress.TryParse(text, out address);
    }

    /// <summary>Gets whether an address of the same family is in this block.</summary>
    public bool Contains(IPAddress address) => Mask(address, Length).Equals(Masked.Address);

    /// <summary>Checks whether this block overlaps another of the same family.</summary>
    public bool Overlaps(AddressBlock other)
    {
        int length = Math.Min(Length, other.Length);
        return Mask(Address, length).Equals(Mask(other.Address, length));
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Address}/{Length}");

    private static IPAddress Mask(IPAddress address, int length)
    {
        byte[] bytes = address.GetAddressBytes();
        for (int i = 0; i < bytes.Length; i++)
        {
            int kept = Math.Clamp(length - (i * BitsPerByte), 0, BitsPerByte);
            bytes[i] &= (byte)(byte.MaxValue << (BitsPerByte - kept));
        }

        return new IPAddress(bytes);
    }
}
