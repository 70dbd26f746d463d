// SPDX-License-Identifier: Apache-2.0
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Pipelines;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Json;
using Swarm.Aspire.Composing;

namespace Swarm.Aspire.Deploying;

/// <summary>
/// Finds secrets whose values Aspire generated. Aspire stores these per directory and machine, so deploying from elsewhere would generate
/// new values, such as a password that the existing database rejects. Has no side effects.
/// </summary>
internal static class GeneratedSecrets
{
    /// <summary>Finds generated secrets that already exist in the cluster and must be preserved.</summary>
    /// <param name="configuration">The app host's configuration.</param>
    /// <param name="existing">The names of the cluster's secrets. Those in this stack start with <paramref name="prefix"/>.</param>
    /// <param name="prefix">The stack name followed by an underscore.</param>
    /// <returns>The names of the secrets in the cluster.</returns>
    /// <remarks>
    /// A value is kept only if all services get it from existing secrets. Otherwise, some services would have the old value, and others the
    /// new one.
    /// </remarks>
    public static IEnumerable<string> Find(
        ComposeApplication application,
        IConfiguration configuration,
        IReadOnlySet<string> existing,
        string prefix
    ) =>
        application
            .Variables.Where(v =>
                v.Source is ParameterResource { Default: GenerateParameterDefault } p && !IsSetByUser(p.Name, configuration)
            )
            .GroupBy(static v => v.Source)
            .Where(static forms => !forms.Any(static v => v.IsInText))
            .Select(forms => application.Secrets.Where(s => forms.Any(v => v.Name == s.Value)).Select(s => prefix + s.Key).ToArray())
            .Where(secrets => Array.TrueForAll(secrets, existing.Contains))
            .SelectMany(static secrets => secrets);

    // Aspire loads its saved values through a stream provider. User values come from files, environment variables or arguments.
    private static bool IsSetByUser(string parameter, IConfiguration configuration) =>
        configuration is IConfigurationRoot root
        && root.Providers.Any(p =>
            p is not JsonStreamConfigurationProvider
            && (p.TryGet($"Parameters:{parameter}", out _) || p.TryGet($"Parameters:{parameter.Replace('-', '_')}", out _))
        );
}
