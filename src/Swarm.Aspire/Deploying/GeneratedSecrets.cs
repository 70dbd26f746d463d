// SPDX-License-Identifier: Apache-2.0
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Pipelines;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Json;
using Swarm.Aspire.Composing;

namespace Swarm.Aspire.Deploying;

/// <summary>
/// Finds the secrets whose value Aspire has generated. Aspire stores such a value for one folder on one computer. From another place, it
/// would generate a new value, and a database would no longer accept its own password. Pure.
/// </summary>
internal static class GeneratedSecrets
{
    /// <summary>Finds the secrets that must not change, because the cluster has them already.</summary>
    /// <param name="configuration">The settings of the program.</param>
    /// <param name="existing">The secrets that the cluster has. Their names start with <paramref name="prefix"/>.</param>
    /// <param name="prefix">The name of the stack with an underscore.</param>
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

    // Aspire adds the values that it has stored as a stream. Users have files, variables and arguments.
    private static bool IsSetByUser(string parameter, IConfiguration configuration) =>
        configuration is IConfigurationRoot root
        && root.Providers.Any(p =>
            p is not JsonStreamConfigurationProvider
            && (p.TryGet($"Parameters:{parameter}", out _) || p.TryGet($"Parameters:{parameter.Replace('-', '_')}", out _))
        );
}
