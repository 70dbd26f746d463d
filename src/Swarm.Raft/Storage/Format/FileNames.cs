// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Raft.Storage;

/// <summary>
/// File names in a data directory. Numbers are padded to 16 hex digits so that names sort numerically. <c>.tmp</c> files are incomplete and
/// are deleted at startup.
/// </summary>
internal static class FileNames
{
    internal const string Lock = "lock";
    internal const string End = "log-end";
    private const string SegmentSuffix = ".log";
    private const string SnapshotSuffix = ".snap";
    internal const string UnfinishedSuffix = ".tmp";
    private const int Digits = 16;

    internal static string Segment(ulong number) => number.ToString("x16", CultureInfo.InvariantCulture) + SegmentSuffix;

    internal static string NextSegment(int attempt) => string.Create(CultureInfo.InvariantCulture, $"next.{attempt}{UnfinishedSuffix}");

    internal static string Snapshot(ulong index, ulong term) =>
        string.Create(CultureInfo.InvariantCulture, $"{index:x16}-{term:x16}{SnapshotSuffix}");

    internal static string UnfinishedSnapshot(ulong index, ulong term, int attempt) =>
        string.Create(CultureInfo.InvariantCulture, $"{index:x16}-{term:x16}.{attempt}{UnfinishedSuffix}");

    internal static bool IsUnfinished(string name) => name.EndsWith(UnfinishedSuffix, StringComparison.Ordinal);

    internal static bool IsSegment(string name, out ulong number)
    {
        number = 0;
        return name.Length == Digits + SegmentSuffix.Length
            && name.EndsWith(SegmentSuffix, StringComparison.Ordinal)
            && IsNumber(name, out number)
            && number > 0;
    }

    internal static bool IsSnapshot(string name, out ulong index, out ulong term)
    {
        index = 0;
        term = 0;
        return name.Length == Digits + 1 + Digits + SnapshotSuffix.Length
            && name[Digits] == '-'
            && name.EndsWith(SnapshotSuffix, StringComparison.Ordinal)
            && IsNumber(name, out index)
            && IsNumber(name[(Digits + 1)..], out term);
    }

    private static bool IsNumber(string name, out ulong number) =>
        ulong.TryParse(name.AsSpan(0, Digits), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out number);
}
