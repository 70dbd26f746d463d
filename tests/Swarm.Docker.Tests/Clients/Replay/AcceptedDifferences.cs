// SPDX-License-Identifier: Apache-2.0
namespace Swarm.DockerClients.Tests.Replay;

/// <summary>
/// The runs whose output may differ from Docker's. The file has one line per run: <c>NUMBER REASON</c>. A reason that starts with
/// <c>sometimes:</c> marks a run that is also allowed to match.
/// </summary>
internal sealed class AcceptedDifferences
{
    private const string Sometimes = "sometimes:";
    private readonly Dictionary<string, string> _reasons;

    /// <summary>Parses the file. Lines that do not start with a number are comments.</summary>
    public AcceptedDifferences(IEnumerable<string> lines) =>
        _reasons = lines
            .Where(static l => l.Length > 4 && char.IsAsciiDigit(l[0]))
            .ToDictionary(static l => l[..3], static l => l[4..].Trim(), StringComparer.Ordinal);

    /// <summary>Gets the reason why a run may differ. Returns null if it must match.</summary>
    public string? Find(CapturedRun run) => _reasons.GetValueOrDefault(run.Id);

    /// <summary>Gets whether a run is allowed to match Docker's output.</summary>
    public bool CanMatch(CapturedRun run) => Find(run)?.StartsWith(Sometimes, StringComparison.Ordinal) ?? true;
}
