// SPDX-License-Identifier: Apache-2.0
using static Swarm.Guest.TarFormat;

namespace Swarm.Guest;

/// <summary>Reads an untrusted archive in the ustar, pax or GNU format.</summary>
internal sealed class TarReader(ChannelInput input)
{
    private const int MaxMapNumbers = 2 << 20;

    private readonly byte[] _header = new byte[BlockBytes];
    private readonly byte[] _block = new byte[BlockBytes];
    private readonly PaxRecords _global = new(null);
    private long _position;
    private long _nextHeader;

    /// <summary>Gets the current entry, or null at the end of the archive.</summary>
    public TarEntry? Entry { get; private set; }

    public static void AddToMap(List<long> map, long number) =>
        map.Add(map.Count < MaxMapNumbers ? number : throw Invalid("a sparse file has over a million holes"));

    /// <summary>Returns the next bytes of the entry's extents, or none if the caller must yield.</summary>
    public ReadOnlyMemory<byte> Take(long maxCount)
    {
        ReadOnlyMemory<byte> bytes = input.Take(maxCount);
        _position += bytes.Length;
        return !input.HasEnded ? bytes : throw (_position < BlockBytes ? NotTar() : Invalid("it is truncated"));
    }

    /// <summary>Advances <see cref="Entry"/>.</summary>
    public IEnumerable<Pause> ReadNext()
    {
        var records = new PaxRecords(_global);
        for (Entry = null; Entry is null; )
        {
            while (_position < _nextHeader)
            {
                if (Take(_nextHeader - _position).IsEmpty)
                {
                    yield return default;
                }
            }

            foreach (Pause pause in Fill(_header))
            {
                yield return pause;
            }

            bool isEnd = !_header.AsSpan().ContainsAnyExcept((byte)0);
            foreach (Pause pause in isEnd ? ReadEnd() : ReadHeader(records))
            {
                yield return pause;
            }

            if (isEnd)
            {
                yield break;
            }
        }
    }

    private static GuestException NotTar() => Invalid("it is not a tar file. If it is compressed, decompress it first");

    private static string ParseText(ReadOnlySpan<byte> field) =>
        RawPath.From(field.IndexOf((byte)0) is >= 0 and int end ? field[..end] : field);

    // GNU tar writes what doesn't fit in octal as a big-endian number, after a marker.
    private static long? TryParse(ReadOnlySpan<byte> field)
    {
        if (field[0] is 0x80 or 0xFF)
        {
            Int128 wide = field[0] == 0xFF ? -1 : 0;
            foreach (byte part in field[1..])
            {
                wide = (wide << 8) | part;
            }

            return wide == (long)wide ? (long)wide : null;
        }

        long value = 0;
        foreach (byte digit in field.Trim(" \0"u8))
        {
            if (digit is < (byte)'0' or > (byte)'7')
            {
                return null;
            }

            value = (value << 3) | (long)(digit - '0');
        }

        return value;
    }

    private static uint ToId(long value) => value is >= 0 and < uint.MaxValue ? (uint)value : throw Invalid($"{value} is not a valid ID");

    private static List<Extent> ToExtents(List<long> map, TarEntry entry, long storedBytes)
    {
        var extents = new List<Extent>(map.Count / 2);
        long end = 0;
        bool isValid = map.Count % 2 == 0 && entry.Length >= 0;
        for (int i = 0; isValid && i < map.Count; i += 2)
        {
            isValid = map[i] >= end && map[i + 1] >= 0 && map[i + 1] <= entry.Length - map[i];
            extents.Add(new Extent(map[i], map[i + 1]));
            end = map[i] + map[i + 1];
            storedBytes -= map[i + 1];
        }

        return isValid && storedBytes == 0 ? extents : throw Invalid($"the list of holes in {RawPath.Quote(entry.Path)} is damaged");
    }

    private GuestException Damaged() => _position <= BlockBytes ? NotTar() : Invalid($"it is damaged before byte {_position}");

    private long Parse(ReadOnlySpan<byte> field) => TryParse(field) ?? throw Damaged();

    private IEnumerable<Pause> Fill(byte[] target)
    {
        for (int filled = 0; filled < target.Length; )
        {
            ReadOnlyMemory<byte> bytes = Take(target.Length - filled);
            bytes.CopyTo(target.AsMemory(filled));
            filled += bytes.Length;
            if (bytes.IsEmpty)
            {
                yield return default;
            }
        }
    }

    // Ignoring the rest would silently drop the files of a second archive, or those after a block that was wiped.
    private IEnumerable<Pause> ReadEnd()
    {
        while (!input.HasEnded)
        {
            ReadOnlyMemory<byte> bytes = input.Take(int.MaxValue);
            if (bytes.Span.ContainsAnyExcept((byte)0))
            {
                throw Invalid($"it has data after its end at byte {_position - BlockBytes}");
            }

            if (bytes.IsEmpty && !input.HasEnded)
            {
                yield return default;
            }
        }
    }

    private IEnumerable<Pause> ReadHeader(PaxRecords records)
    {
        char type = (char)_header[TypeOffset];
        bool isExtension = type is 'x' or 'g' or 'L' or 'K';
        long size = (isExtension ? null : records.FindNumber("size")) ?? Parse(_header.AsSpan(Size));
        if (Parse(_header.AsSpan(Checksum)) != Sum(_header) || size is < 0 or > long.MaxValue / 2)
        {
            throw Damaged();
        }

        // Only these types have content, whatever the others say.
        size = type is >= '1' and <= '6' ? 0 : size;
        _nextHeader = _position + size + GetPadding(size);
        if (isExtension)
        {
            return ReadExtension(type, type == 'g' ? _global : records, size);
        }

        // A volume label is not a file.
        Entry = type == 'V' ? null : CreateEntry(type, records);
        if (Entry?.Type != TarType.File)
        {
            return [];
        }

        long? sparseLength = records.FindNumber(SparseLengthKey) ?? records.FindNumber("GNU.sparse.size");
        Entry.Length = sparseLength ?? size;
        if (type == 'S')
        {
            return ReadOldMap(Entry, size);
        }

        if (records.FindNumber(SparseMajorKey) is { } major and not 0)
        {
            return major == 1 ? ReadMap(Entry, size) : throw Invalid($"its format for sparse files, version {major}, is unknown");
        }

        Entry.Extents = sparseLength is null ? [new Extent(0, size)] : ToExtents(records.SparseMap, Entry, size);
        return [];
    }

    private IEnumerable<Pause> ReadExtension(char type, PaxRecords records, long size)
    {
        byte[] content = records.Reserve(size);
        foreach (Pause pause in Fill(content))
        {
            yield return pause;
        }

        if (type is 'L' or 'K')
        {
            records.Set(type == 'L' ? "path" : "linkpath", content.AsMemory().TrimEnd((byte)0));
        }
        else
        {
            records.Parse(content);
        }
    }

    private TarEntry CreateEntry(char type, PaxRecords records)
    {
        ReadOnlySpan<byte> header = _header;
        string prefix = header[Magic].SequenceEqual(PosixMagic) ? ParseText(header[Prefix]) : "";
        string path = records.FindText(SparseNameKey) ?? records.FindText("path") ?? RawPath.Join(prefix, ParseText(header[Name]));
        return new TarEntry
        {
            Path = path,
            Type = type switch
            {
                '\0' or '0' or '7' or 'S' => path.EndsWith('/') ? TarType.Directory : TarType.File,
                'D' => TarType.Directory,
                >= '1' and <= '6' => (TarType)type,
                _ => throw Invalid($"{RawPath.Quote(path)} has the unknown type {(int)type}"),
            },
            Mode = (int)Parse(header[Mode]) & TarEntry.ModeMask,
            User = ToId(records.FindNumber("uid") ?? Parse(header[User])),
            Group = ToId(records.FindNumber("gid") ?? Parse(header[Group])),
            ModifiedAt = records.FindTime("mtime") ?? new FileTime(Parse(header[Time]), 0),
            LinkTarget = records.FindText("linkpath") ?? ParseText(header[Link]),
            Device = type is '3' or '4' ? (ToId(Parse(header[Major])), ToId(Parse(header[Minor]))) : default,
            Attributes = records.GetAttributes(),
            Names = records.Find(NamesKey),
        };
    }

    // The header has room for 4 extents. A flag after them announces a block with 21 more, and so on.
    private IEnumerable<Pause> ReadOldMap(TarEntry entry, long size)
    {
        const int numberBytes = 12;
        List<long> map = [];
        entry.Length = Parse(_header.AsSpan(483, numberBytes));
        for (bool hasMore = AddNumbers(_header.AsSpan(386..483)); hasMore; hasMore = AddNumbers(_block.AsSpan(..505)))
        {
            _nextHeader += BlockBytes;
            foreach (Pause pause in Fill(_block))
            {
                yield return pause;
            }
        }

        entry.Extents = ToExtents(map, entry, size);

        bool AddNumbers(ReadOnlySpan<byte> fields)
        {
            for (int at = 0; at < fields.Length - 1 && fields[at] != 0; at += numberBytes)
            {
                AddToMap(map, Parse(fields.Slice(at, numberBytes)));
            }

            return fields[^1] != 0;
        }
    }

    // The content begins with lines that hold the number of extents, and then their offsets and lengths.
    private IEnumerable<Pause> ReadMap(TarEntry entry, long size)
    {
        List<long> map = [];
        long? count = null;
        long number = 0;
        for (; map.Count / 2 != count; size -= BlockBytes)
        {
            foreach (Pause pause in size >= BlockBytes ? Fill(_block) : throw Damaged())
            {
                yield return pause;
            }

            for (int i = 0; i < BlockBytes && map.Count / 2 != count; i++)
            {
                if (_block[i] != '\n')
                {
                    number =
                        char.IsAsciiDigit((char)_block[i]) && number < long.MaxValue / 10
                            ? (number * 10) + _block[i] - '0'
                            : throw Damaged();
                    continue;
                }

                if (count is not null)
                {
                    AddToMap(map, number);
                }

                count ??= number;
                number = 0;
            }
        }

        entry.Extents = ToExtents(map, entry, size);
    }
}
