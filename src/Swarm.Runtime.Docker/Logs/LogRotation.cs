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

    private readonly bool _isJson = config?.Type == JsonDriver;
    private readonly double _threshold = GetThreshold(config);
    private double _stored;

    public bool MayHaveDropped => _stored >= _threshold;

    /// <summary>Counts output that was read from the log.</summary>
    public void Add(ReadOnlySpan<byte> data, int lines)
    {
        _stored += (data.Length * FragmentFactor) + (lines * (_isJson ? JsonLineBytes : LocalLineBytes));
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

    // A single-file log can be any size after rotation, so loss cannot be detected.
    private static double GetThreshold(LogConfig? log)
    {
        bool isLocal = log?.Type == LocalDriver;
        string size = Get("max-size", isLocal ? "20m" : "").ToUpperInvariant().TrimEnd('B', 'I');
        int power = size.Length == 0 ? 0 : "KMG".IndexOf(size[^1], StringComparison.Ordinal) + 1;
        return
            double.TryParse(size.TrimEnd('K', 'M', 'G'), CultureInfo.InvariantCulture, out double number)
            && int.TryParse(Get("max-file", isLocal ? "5" : "1"), CultureInfo.InvariantCulture, out int files)
            && number > 0
            && files > 1
            ? number * Math.Pow(1000, power) * (files - 1)
            : double.PositiveInfinity;

        string Get(string key, string fallback) => log?.Config is { } all && all.TryGetValue(key, out string? value) ? value : fallback;
    }
}
