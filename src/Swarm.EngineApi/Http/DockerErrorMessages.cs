// SPDX-License-Identifier: Apache-2.0
using System.Collections.Frozen;
using System.Globalization;
using Grpc.Core;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.EngineApi.Http;

/// <summary>Translates the few manager errors whose wording differs from Docker's.</summary>
internal static class DockerErrorMessages
{
    private static readonly FrozenDictionary<string, (StatusCode Code, string Text)> Rules = new Dictionary<
        string,
        (StatusCode Code, string Text)
    >(StringComparer.Ordinal)
    {
        ["cluster-external-to-external"] = (
            StatusCode.InvalidArgument,
            "rotating from one external CA to a different external CA is not supported"
        ),
        ["cluster-rename"] = (StatusCode.InvalidArgument, "modification of cluster name is not allowed"),
        ["secret-reference"] = (StatusCode.InvalidArgument, "malformed {0} reference"),
        ["secret-target-present"] = (StatusCode.InvalidArgument, "malformed {0} reference, no target provided"),
        ["secret-file-name"] = (StatusCode.InvalidArgument, "malformed file {0} reference, invalid target file name provided"),
        ["batch-job-update"] = (StatusCode.InvalidArgument, "Jobs may not have an update config"),
        ["network-ingress-in-use"] = (StatusCode.FailedPrecondition, "ingress network cannot be removed because service {0} depends on it"),
        ["node-demote-quorum"] = (
            StatusCode.FailedPrecondition,
            "can't remove member from the raft: this would result in a loss of quorum"
        ),
        ["port-ingress-network"] = (StatusCode.FailedPrecondition, "service needs ingress network, but no ingress network is present"),
    }.ToFrozenDictionary(StringComparer.Ordinal);

    /// <summary>Finds Docker's equivalent of a manager error.</summary>
    /// <returns>The translated error, or null if the original message should be used.</returns>
    public static EngineApiException? Find(SwarmException error) =>
        (error.Reason, error.Arguments) switch
        {
            ("constraint", [_, string constraint]) => EngineErrors.Create(StatusCode.Unknown, DescribeConstraint(constraint)),

            // Go uses a lowercase exponent: 1e-05.
            ("cpu-floor", _) => EngineErrors.Create(
                StatusCode.InvalidArgument,
                error.Message.Replace("E-", "e-", StringComparison.Ordinal)
            ),
            ("secret-found", [string names]) when HasSeveral(names) => EngineErrors.Create(
                StatusCode.InvalidArgument,
                $"secrets not found: {names}"
            ),
            ("config-found", [string names]) when HasSeveral(names) => EngineErrors.Create(
                StatusCode.InvalidArgument,
                $"configs not found: {names}"
            ),
            ({ } reason, var arguments)
                when Rules.TryGetValue(reason, out (StatusCode Code, string Text) rule) && Format(rule.Text, arguments) is { } text =>
                EngineErrors.Create(rule.Code, text),
            _ => null,
        };

    /// <summary>Replaces <c>swarmctl</c> commands in an error message with their docker CLI equivalents.</summary>
    /// <returns>The rewritten message.</returns>
    public static string UseDockerCommands(string text) =>
        text.Replace("'swarmctl cluster inspect default'", "'docker swarm join-token worker'", StringComparison.Ordinal);

    private static string DescribeConstraint(string constraint)
    {
        int end = constraint.IndexOf("==", StringComparison.Ordinal);
        end = end < 0 ? constraint.IndexOf("!=", StringComparison.Ordinal) : end;
        if (end < 0)
        {
            return "constraint expected one operator from ==, !=";
        }

        string key = constraint[..end].Trim();
        return PlacementConstraint.TryParse($"{key}==any", out _, out _)
            ? $"value '{constraint[(end + 2)..].Trim()}' is invalid"
            : $"key '{key}' is invalid";
    }

    private static bool HasSeveral(string names) => names.Contains(',', StringComparison.Ordinal);

    // A manager running a different version may send fewer arguments.
    private static string? Format(string text, IReadOnlyList<object?> arguments)
    {
        try
        {
            return string.Format(CultureInfo.InvariantCulture, text, [.. arguments]);
        }
        catch (FormatException)
        {
            return null;
        }
    }
}
