// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Guest;

internal enum TarType : byte
{
    File = (byte)'0',
    HardLink = (byte)'1',
    SymbolicLink = (byte)'2',
    CharacterDevice = (byte)'3',
    BlockDevice = (byte)'4',
    Directory = (byte)'5',
    Pipe = (byte)'6',
}

/// <summary>A part of a file that is not a hole.</summary>
internal readonly record struct Extent(long Offset, long Length);

/// <summary>What an archive says about one file. Its strings are raw, as in <see cref="RawPath"/>.</summary>
internal sealed class TarEntry
{
    public const int ModeMask = 0xFFF;

    public required string Path { get; set; }

    public required TarType Type { get; init; }

    public int Mode { get; init; }

    public uint User { get; init; }

    public uint Group { get; init; }

    public FileTime ModifiedAt { get; init; }

    /// <summary>Gets or sets a regular file's length, including holes.</summary>
    public long Length { get; set; }

    public string LinkTarget { get; set; } = "";

    public (uint Major, uint Minor) Device { get; init; }

    public Dictionary<string, byte[]> Attributes { get; set; } = [];

    /// <summary>Gets or sets the parts of a regular file that the archive holds, in order.</summary>
    public List<Extent> Extents { get; set; } = [];

    /// <summary>Gets or sets a directory's <see cref="NameList"/>, if a restore must delete all other names.</summary>
    public ReadOnlyMemory<byte>? Names { get; set; }

    public static TarEntry Describe(string path, FileStatus status, TarType type) =>
        new()
        {
            Path = path,
            Type = type,
            Mode = status.Mode & ModeMask,
            User = status.User,
            Group = status.Group,
            ModifiedAt = status.ModifiedAt,
            Device = (status.DeviceMajor, status.DeviceMinor),
        };
}
