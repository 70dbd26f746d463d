// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;

namespace Swarm.Runtime.Docker.Engine;

/// <summary>
/// Pure functions that match Docker Engine messages for which there is no error code. Keep all such string matching here.
/// </summary>
internal static partial class EngineMessages
{
    /// <summary>Returns whether the message says that the file system lacks volume quotas.</summary>
    public static bool HasNoQuotas(string message) => message.Contains("no quota support", StringComparison.Ordinal);

    // Registry errors contain these words when credentials are missing, wrong or expired, and sometimes when the image does not exist.
    private static readonly string[] LoginWords = ["unauthorized", "authentication", "basic auth", "denied", "forbidden"];

    // The answers of a registry, or of the engine itself, for a name, tag or platform that does not exist.
    private static readonly string[] NoImageWords =
    [
        "not found",
        "manifest unknown",
        "name unknown",
        "no matching manifest",
        "no match for platform",
        "invalid reference format",
    ];

    // These errors can contain the words above without being an answer about the image.
    private static readonly string[] OutageWords = ["dial tcp", "dial udp", "proxyconnect", "toomanyrequests", "status: 5"];

    public static bool IsLoginRequired(string error) => ContainsAny(error, LoginWords) && !ContainsAny(error, OutageWords);

    public static bool IsImageUnknown(string error) => ContainsAny(error, NoImageWords) && !ContainsAny(error, OutageWords);

    /// <summary>Returns whether runc or crun could not start a container because its program is missing or not executable.</summary>
    public static bool IsProgramUnusable(string error) =>
        error.Contains("exec: \"", StringComparison.Ordinal) || error.Contains("a command that was not found", StringComparison.Ordinal);

    public static bool IsRemovalInProgress(string error) => error.Contains("already in progress", StringComparison.Ordinal);

    public static bool IsNotRunning(string error) => error.Contains("is not running", StringComparison.Ordinal);

    public static bool IsNoSpace(string error) => error.Contains("no space left on device", StringComparison.OrdinalIgnoreCase);

    public static bool IsOverQuota(string error) => error.Contains("quota exceeded", StringComparison.OrdinalIgnoreCase);

    public static bool IsTlsRequired(string error) => error.Contains("HTTPS server", StringComparison.OrdinalIgnoreCase);

    public static bool IsPoolOverlap(string error) => error.Contains("overlap", StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns whether a container did not start because a network is missing, other than a predefined one.</summary>
    public static bool IsNetworkMissing(string error) => MissingNetwork.IsMatch(error);

    public static bool MentionsDriver(string error, string driver) => error.Contains(driver, StringComparison.Ordinal);

    public static bool MentionsPath(string error, string path) => error.Contains(path.TrimEnd('/'), StringComparison.Ordinal);

    public static bool IsPluginMissing(string error, string driver) =>
        MentionsDriver(error, driver) && error.Contains("plugin", StringComparison.Ordinal);

    public static bool IsContainerdUnreachable(string error) =>
        error.Contains("transport is closing", StringComparison.Ordinal)
        || error.Contains("connection error: desc", StringComparison.Ordinal)
        || error.Contains("context canceled", StringComparison.Ordinal)
        || error.Contains("containerd.sock", StringComparison.Ordinal);

    public static bool IsDesktop(string? platform) => platform?.StartsWith("Docker Desktop", StringComparison.Ordinal) == true;

    public static bool IsPodman(string? component) => component?.StartsWith("Podman", StringComparison.Ordinal) == true;

    public static string? FindLoadedName(string line) => StripPrefix(line, "Loaded image: ");

    public static string? FindLoadedId(string line) => StripPrefix(line, "Loaded image ID: ");

    public static bool IsLoadIncomplete(string line) => line.StartsWith("Error unpacking image ", StringComparison.Ordinal);

    public static string? FindOverwrittenDirectory(string error) =>
        error.Split("cannot overwrite directory \"", 2) is [_, string rest] ? rest.Split("\" with ", 2)[0] : null;

    [GeneratedRegex(@"network (?!bridge |host |none )\S+ not found")]
    private static partial Regex MissingNetwork { get; }

    private static bool ContainsAny(string error, string[] words) =>
        Array.Exists(words, w => error.Contains(w, StringComparison.OrdinalIgnoreCase));

    private static string? StripPrefix(string line, string start) =>
        line.StartsWith(start, StringComparison.Ordinal) ? line[start.Length..] : null;
}
