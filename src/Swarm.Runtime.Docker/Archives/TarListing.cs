// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Text;
using System.Formats.Tar;
using System.Runtime.CompilerServices;
using System.Text;

namespace Swarm.Runtime.Docker.Archives;

/// <summary>Lists the entries of an engine's archive, in the pax format of POSIX.1-2001.</summary>
/// <remarks>
/// <see cref="TarReader"/> throws for files that any program can create, such as those with a line break in a non-ASCII name, or with a
/// timestamp after the year 9999.
/// </remarks>
internal static class TarListing
{
    private const int BlockBytes = 512;
    private const int MaxAttributeBytes = 1 << 20;

    /// <exception cref="InvalidDataException">The archive is malformed.</exception>
    /// <exception cref="EndOfStreamException">The archive is truncated.</exception>
    public static async IAsyncEnumerable<(string Name, TarEntryType Type, long Length)> ReadAsync(
        Stream archive,
        [EnumeratorCancellation] CancellationToken stop
    )
    {
        byte[] header = new byte[BlockBytes];
        byte[] skipped = new byte[64 << 10];
        Dictionary<string, string> attributes = [];
        while (true)
        {
            await archive.ReadExactlyAsync(header, stop);
            if (!header.AsSpan().ContainsAnyExcept((byte)0))
            {
                yield break;
            }

            var type = (TarEntryType)header[156];
            long length = attributes.TryGetValue("size", out string? size) ? Parse(size, 10) : Parse(GetText(header, 124, 12), 8);
            long padded = (length + BlockBytes - 1) / BlockBytes * BlockBytes;
            if (type == TarEntryType.ExtendedAttributes && length <= MaxAttributeBytes)
            {
                byte[] records = new byte[padded];
                await archive.ReadExactlyAsync(records, stop);
                attributes = ParseAttributes(records.AsSpan(0, (int)length));
                continue;
            }

            if (type is TarEntryType.ExtendedAttributes or TarEntryType.LongPath)
            {
                throw new InvalidDataException("an entry's name can't be read");
            }

            string name = attributes.GetValueOrDefault("path") ?? $"{GetText(header, 345, 155)}/{GetText(header, 0, 100)}";
            yield return (name.Trim('/'), type, length);
            attributes.Clear();
            for (long left = padded; left > 0; left -= skipped.Length)
            {
                await archive.ReadExactlyAsync(skipped.AsMemory(0, (int)Math.Min(left, skipped.Length)), stop);
            }
        }
    }

    private static string GetText(byte[] header, int offset, int length) => Encoding.UTF8.GetString(header, offset, length).Split('\0')[0];

    private static long Parse(string digits, int radix)
    {
        bool isValid = digits.Length is > 0 and <= 18 && digits.All(digit => digit >= '0' && digit < '0' + radix);
        return isValid ? Convert.ToInt64(digits, radix) : throw new InvalidDataException("an entry's size is malformed");
    }

    // Each record is "LENGTH NAME=VALUE\n", where LENGTH counts the whole record.
    private static Dictionary<string, string> ParseAttributes(ReadOnlySpan<byte> records)
    {
        Dictionary<string, string> attributes = [];
        while (!records.IsEmpty)
        {
            if (!Utf8Parser.TryParse(records, out int length, out int digits) || length < digits + 2 || length > records.Length)
            {
                throw new InvalidDataException("an entry's attributes are malformed");
            }

            string[] record = Encoding.UTF8.GetString(records[(digits + 1)..(length - 1)]).Split('=', 2);
            attributes[record[0]] = record[^1];
            records = records[length..];
        }

        return attributes;
    }
}
