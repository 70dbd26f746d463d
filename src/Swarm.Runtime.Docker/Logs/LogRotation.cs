// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Docker.DotNet.Models;

namespace Swarm.Runtime.Docker.Logs;

/// <summary>
/// Estimates whether log rotation has discarded output, which the engine does not report. The oldest file is deleted only after all the
/// others are full, so a log smaller than their combined size is complete. Not thread-safe.
/// </summary>
internal sealed class LogRotation(LogConfig? config)
{
    public const string LocalDriver = "local";
    public const string JsonDriver = "json-file";

    // Upper bounds on what the drivers store in addition to the output.
    private const int LocalLineBytes = 32;
    private const int JsonLineBytes = 72;
    private const double FragmentFactor = 1.02;

    // Output is bursty, so a small sample or a short gap says nothing.
    private const int MinSampleBytes = 16 * 1024;
    private static readonly TimeSpan MinSkipTime = TimeSpan.FromMilliseconds(100);

    private readonly bool _isJson = config?.Type == JsonDriver;
    private readonly (double Bytes, int Count) _files = GetFiles(config);
    private double _stored;

    // For a follower: the first and last line since it fell behind, and when it read the last one.
    private DateTimeOffset _behindSince;
    private DateTimeOffset _lastLine;
    private DateTimeOffset _lastRead;

    // A single-file log can be any size after rotation, so loss cannot be detected.
    public bool DropsWithoutNotice => _files.Count == 1 && double.IsFinite(_files.Bytes);

    public bool MayHaveDropped => _files.Count > 1 && _stored >= _files.Bytes * (_files.Count - 1);

    /// <summary>
    /// Counts a line that a follower has read, and estimates whether the engine skipped a file just before it. The engine does that when a
    /// follower falls more than one file behind. It shows as a gap in the timestamps that, at the recent rate, could hold much of a file.
    /// </summary>
    public bool MayHaveSkipped(in TaskLogLine line, DateTimeOffset now)
    {
        bool isBehind = line.Timestamp < _lastRead;
        TimeSpan gap = line.Timestamp - _lastLine;
        bool hasSkipped =
            isBehind
            && _stored >= MinSampleBytes
            && gap >= MinSkipTime
            && _lastLine > _behindSince
            && _stored * (gap / (_lastLine - _behindSince)) >= _files.Bytes / 4;
        if (!isBehind || hasSkipped)
        {
            _behindSince = line.Timestamp;
            _stored = 0;
        }

        Add(line.Data.Span);
        _lastLine = line.Timestamp;
        _lastRead = now;
        return hasSkipped;
    }

    /// <summary>Counts a line that was read from the log.</summary>
    public void Add(ReadOnlySpan<byte> data)
    {
        _stored += (data.Length * FragmentFactor) + (_isJson ? JsonLineBytes : LocalLineBytes);
        for (int i = 0; _isJson && i < data.Length; i++)
        {
            _stored += (char)data[i] switch
            {
                '"' or '\\' or '\r' => 1,
                < ' ' or '<' or '>' or '&' => 5,
                _ => 0,
            };
        }
    }

    private static (double Bytes, int Count) GetFiles(LogConfig? log)
    {
        bool isLocal = log?.Type == LocalDriver;
        string size = Get("max-size", isLocal ? "20m" : "").ToUpperInvariant().TrimEnd('B', 'I');
        int power = size.Length == 0 ? 0 : "KMG".IndexOf(size[^1], StringComparison.Ordinal) + 1;
        return
            double.TryParse(size.TrimEnd('K', 'M', 'G'), CultureInfo.InvariantCulture, out double number)
            && int.TryParse(Get("max-file", isLocal ? "5" : "1"), CultureInfo.InvariantCulture, out int files)
            && number > 0
            ? (number * Math.Pow(1000, power), files)
            : (double.PositiveInfinity, 1);

        string Get(string key, string fallback) => log?.Config is { } all && all.TryGetValue(key, out string? value) ? value : fallback;
    }
}
