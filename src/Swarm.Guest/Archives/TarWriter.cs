// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Text;
using static Swarm.Guest.TarFormat;

namespace Swarm.Guest;

/// <summary>Writes a pax archive. The caller writes each file's extents to the output, after its header.</summary>
internal sealed class TarWriter(ChannelOutput output)
{
    private const int NameBytes = 100;

    private static readonly byte[] Zeros = new byte[2 * BlockBytes];

    private readonly ArrayBufferWriter<byte> _records = new();
    private readonly byte[] _header = new byte[BlockBytes];
    private readonly byte[] _extendedHeader = new byte[BlockBytes];

    public void WriteHeader(TarEntry entry)
    {
        _records.ResetWrittenCount();
        Array.Clear(_header);
        string name = entry.Type == TarType.Directory && entry.Path.Length > 0 ? $"./{entry.Path}/" : $"./{entry.Path}";
        long size = 0;
        entry.Extents.ForEach(extent => size += extent.Length);
        byte[] map = size < entry.Length ? FormatMap(entry) : [];
        if (map.Length > 0)
        {
            AddRecord(SparseMajorKey, "1");
            AddRecord("GNU.sparse.minor", "0");
            AddRecord(SparseNameKey, name);
            AddRecord(SparseLengthKey, $"{entry.Length}");

            // A reader that doesn't know the format must not take the map for the file's content.
            name = $"./GNUSparseFile.0/{output.Position}";
        }

        SetText(Name, "path", name);
        SetText(Link, "linkpath", entry.Type == TarType.HardLink ? $"./{entry.LinkTarget}" : entry.LinkTarget);
        SetNumber(User, "uid", entry.User);
        SetNumber(Group, "gid", entry.Group);
        SetNumber(Size, "size", size + map.Length + GetPadding(map.Length));
        if (!TryFormat(_header.AsSpan(Time), entry.ModifiedAt.Seconds) || entry.ModifiedAt.Nanoseconds != 0)
        {
            AddRecord("mtime", FormatTime(entry.ModifiedAt));
        }

        _ = TryFormat(_header.AsSpan(Mode), entry.Mode);
        _ = TryFormat(_header.AsSpan(Major), entry.Device.Major);
        _ = TryFormat(_header.AsSpan(Minor), entry.Device.Minor);
        foreach ((string key, byte[] value) in entry.Attributes)
        {
            AddRecord(
                AttributePrefix + key.Replace("%", "%25", StringComparison.Ordinal).Replace("=", "%3D", StringComparison.Ordinal),
                value
            );
        }

        if (entry.Names is { } names)
        {
            AddRecord(NamesKey, names.Span);
        }

        WriteRecords(entry.Path);
        WriteBlock(_header, (byte)entry.Type);
        output.Write(map);
        Pad();
    }

    /// <summary>Fills the current block.</summary>
    public void Pad() => output.Write(Zeros.AsSpan(0, GetPadding(output.Position)));

    public void Complete()
    {
        output.Write(Zeros);
        output.Flush();
    }

    // GNU tar takes the file's length from the last extent.
    private static byte[] FormatMap(TarEntry entry)
    {
        var map = new StringBuilder().Append(entry.Extents.Count + 1).Append('\n');
        entry.Extents.ForEach(extent => map.Append(extent.Offset).Append('\n').Append(extent.Length).Append('\n'));
        return RawPath.ToBytes(map.Append(entry.Length).Append("\n0\n").ToString());
    }

    private static string FormatTime(FileTime time) =>
        time is { Seconds: < 0, Nanoseconds: > 0 }
            ? $"-{-(time.Seconds + 1)}.{1_000_000_000 - time.Nanoseconds:D9}"
            : $"{time.Seconds}.{time.Nanoseconds:D9}";

    // Writes 0 if the value doesn't fit.
    private static bool TryFormat(Span<byte> field, long value)
    {
        bool fits = value >= 0 && value >> (3 * (field.Length - 1)) == 0;
        value = fits ? value : 0;
        field[^1] = 0;
        for (int i = field.Length - 2; i >= 0; i--, value >>= 3)
        {
            field[i] = (byte)('0' + (value & 7));
        }

        return fits;
    }

    private void SetText(Range field, string key, string value)
    {
        _ = Encoding.Latin1.GetBytes(value.AsSpan(0, Math.Min(value.Length, NameBytes)), _header.AsSpan(field));
        if (value.Length > NameBytes)
        {
            AddRecord(key, value);
        }
    }

    private void SetNumber(Range field, string key, long value)
    {
        if (!TryFormat(_header.AsSpan(field), value))
        {
            AddRecord(key, $"{value}");
        }
    }

    private void AddRecord(string key, string value) => AddRecord(key, RawPath.ToBytes(value));

    // A record is "LENGTH KEY=VALUE\n", and the length counts its own digits.
    private void AddRecord(string key, ReadOnlySpan<byte> value)
    {
        int rest = key.Length + value.Length + 3;
        int length = rest + $"{rest + $"{rest}".Length}".Length;
        _records.Write(RawPath.ToBytes($"{length} {key}="));
        _records.Write(value);
        _records.Write("\n"u8);
    }

    private void WriteRecords(string path)
    {
        if (_records.WrittenCount > MaxExtendedBytes)
        {
            throw new GuestException(
                GuestError.ResourceExhausted,
                $"{RawPath.Quote(path)} has too many entries. Move some to other directories"
            );
        }

        if (_records.WrittenCount > 0)
        {
            "./PaxHeader"u8.CopyTo(_extendedHeader);
            _ = TryFormat(_extendedHeader.AsSpan(Mode), 0b110_100_100);
            _ = TryFormat(_extendedHeader.AsSpan(User), 0);
            _ = TryFormat(_extendedHeader.AsSpan(Group), 0);
            _ = TryFormat(_extendedHeader.AsSpan(Time), 0);
            _ = TryFormat(_extendedHeader.AsSpan(Size), _records.WrittenCount);
            WriteBlock(_extendedHeader, ExtendedType);
            output.Write(_records.WrittenSpan);
            Pad();
        }
    }

    private void WriteBlock(Span<byte> header, byte type)
    {
        header[TypeOffset] = type;
        PosixMagic.CopyTo(header[Magic]);
        _ = TryFormat(header[Checksum], Sum(header));
        output.Write(header);
    }
}
