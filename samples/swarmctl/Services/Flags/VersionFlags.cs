// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Flags that make a service track the latest version of a secret or config.</summary>
internal sealed class VersionFlags
{
    private readonly Option<string[]> _secrets = Flag.List(
        "--follow-secret",
        "Update the service after each 'secret update' of these secrets; an empty value pins the current versions",
        "secret"
    );

    private readonly Option<string[]> _configs = Flag.List(
        "--follow-config",
        "Update the service after each 'config update' of these configs; an empty value pins the current versions",
        "config"
    );

    /// <summary>Gets the flags that <c>create</c> and <c>update</c> share.</summary>
    public IEnumerable<Symbol> All => [_secrets, _configs];

    /// <summary>Applies the flags to a service's labels.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <param name="annotations">The service's annotations.</param>
    /// <param name="removedSecrets">The secrets that the service no longer uses.</param>
    /// <param name="removedConfigs">The configs that the service no longer uses.</param>
    public void Apply(ParseResult result, Annotations annotations, string[] removedSecrets, string[] removedConfigs)
    {
        Apply(result, annotations, ResourceType.Secret, _secrets, removedSecrets);
        Apply(result, annotations, ResourceType.Config, _configs, removedConfigs);
    }

    private static void Apply(ParseResult result, Annotations annotations, ResourceType type, Option<string[]> flag, string[] removed)
    {
        string[] followed = [.. DataVersion.GetFollowed(annotations, type)];
        string[] desired = result.IsSet(flag)
            ? result.GetValue(flag)!
            : [.. followed.Where(name => !removed.Any(r => DataVersion.MatchesBaseName(r, name)))];
        DataVersion.SetFollowed(annotations, type, desired);
    }
}
