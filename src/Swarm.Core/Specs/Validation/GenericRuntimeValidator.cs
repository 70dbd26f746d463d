// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Validates non-container tasks, including the payload of process tasks.</summary>
internal static class GenericRuntimeValidator
{
    private const int MinKindLength = 3;

    /// <summary>Rejects a spec that violates a rule.</summary>
    public static void Validate(GenericRuntimeSpec spec)
    {
        string kind = spec.Kind.ToLowerInvariant();
        SpecRules.GenericKind.Require(kind.Length >= MinKindLength && kind is not ("container" or "attachment"), spec.Kind);
        SpecRules.GenericPayload.Require(spec.Payload is { TypeUrl.Length: > 0 });
        if (kind == RuntimeNames.Process)
        {
            Process(Unpack(spec));
        }
    }

    private static ProcessSpec Unpack(GenericRuntimeSpec spec)
    {
        SpecRules.ProcessPayload.Require(spec.Payload.Is(ProcessSpec.Descriptor));
        try
        {
            return ProcessSpec.Parser.ParseFrom(spec.Payload.Value);
        }
        catch (InvalidProtocolBufferException)
        {
            throw SpecRules.ProcessPayload.Rejection();
        }
    }

    private static void Process(ProcessSpec spec)
    {
        SpecRules.ProcessCommand.Require(!string.IsNullOrWhiteSpace(spec.Command));
        RequireNoNullCharacter(spec.Command, "command");
        foreach (string argument in spec.Args)
        {
            RequireNoNullCharacter(argument, "an argument");
        }

        foreach (string variable in spec.Env)
        {
            RequireNoNullCharacter(variable, "an environment variable");
            SpecRules.ProcessEnvironment.Require(variable.IndexOf('=', StringComparison.Ordinal) > 0, variable);
        }

        RequireNoNullCharacter(spec.Dir, "the working directory");
        SpecRules.ProcessDirectory.Require(spec.Dir.Length == 0 || spec.Dir.StartsWith('/'), spec.Dir);
        RequireNoNullCharacter(spec.User, "the user");
        SpecRules.ProcessUser.Require(IsUser(spec.User), spec.User);
        SpecRules.StopSignal.Require(
            spec.StopSignal.Length == 0 || Signals.GetNumber(spec.StopSignal) is not null,
            "Process",
            spec.StopSignal
        );
        SpecRules.StopGrace.Require(CommonValidator.ToTimeSpan(spec.StopGracePeriod, "stop grace period") is not { Ticks: < 0 }, "Process");
    }

    private static void RequireNoNullCharacter(string text, string what) =>
        SpecRules.ProcessText.Require(!text.Contains('\0', StringComparison.Ordinal), what);

    private static bool IsUser(string user)
    {
        if (user.Length == 0)
        {
            return true;
        }

        string[] parts = user.Split(':');
        return parts.Length <= 2 && Array.TrueForAll(parts, static p => p.Length > 0 && !p.AsSpan().ContainsAny(" \t\r\n/"));
    }
}
