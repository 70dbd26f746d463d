// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>Startup dependencies between services, such as starting <c>web</c> only once <c>database</c> is ready. Thread-safe.</summary>
/// <remarks>
/// <para>A service is ready when at least one task is running and has passed its first health check, if any. A batch job is ready when its
/// current run has completed. Waiting tasks are prepared, including pulling their images, but not started.</para>
/// <para>A dependency marked with <see cref="CompletionSuffix"/> is ready only when all of its tasks have completed successfully. It also
/// holds back updates, leaving the old tasks running in the meantime.</para>
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class StartOrder
{
    /// <summary>
    /// The label that lists the dependencies as comma-separated service names. It is also set on tasks that had to wait when they were
    /// created.
    /// </summary>
    public const string Label = "swarm.ext.v1.start-after";

    /// <summary>The suffix for a dependency that must run to completion, as in <c>migration:completed</c>.</summary>
    public const string CompletionSuffix = ":completed";

    /// <summary>The maximum number of dependencies.</summary>
    internal const int MaxServices = 20;

    /// <inheritdoc cref="SwarmObjectExtensions.GetStartDependencies"/>
    internal static IReadOnlyList<string> GetServices(Annotations? annotations) =>
        annotations?.Labels.GetValueOrDefault(Label) is { } text ? [.. Split(text).Select(GetName)] : [];

    /// <summary>Gets whether a dependency must complete rather than just start.</summary>
    /// <param name="annotations">The dependent service's annotations, or null.</param>
    /// <param name="service">A name from <see cref="SwarmObjectExtensions.GetStartDependencies"/>.</param>
    /// <returns>True if the name is listed with <see cref="CompletionSuffix"/>.</returns>
    public static bool MustComplete(Annotations? annotations, string service) =>
        annotations?.Labels.GetValueOrDefault(Label) is { } text
        && Split(text).Contains(service + CompletionSuffix, StringComparer.OrdinalIgnoreCase);

    /// <summary>Validates a service's start order label.</summary>
    /// <param name="annotations">The service's annotations, or null.</param>
    /// <exception cref="SwarmException">InvalidArgument: the label is invalid. The message describes the allowed values.</exception>
    internal static void Validate(Annotations? annotations)
    {
        if (annotations?.Labels.GetValueOrDefault(Label) is not { } text)
        {
            return;
        }

        string[] names = [.. Split(text).Select(GetName)];
        SwarmException.Require(
            names.Length is > 0 and <= MaxServices && Array.TrueForAll(names, static n => ObjectNaming.IsServiceName(n)),
            $"invalid value \"{text}\" for label {Label}: use 1 to {MaxServices} service names, separated by commas"
        );
        SwarmException.Require(
            !names.Contains(annotations!.Name, StringComparer.OrdinalIgnoreCase),
            $"service {annotations.Name} cannot start after itself: remove its name from the label {Label}"
        );
    }

    /// <summary>Formats the label value.</summary>
    /// <param name="services">The names of the services.</param>
    /// <returns>The names, separated by commas.</returns>
    public static string Format(IEnumerable<string> services) => string.Join(',', services);

    private static string GetName(string entry) =>
        entry.EndsWith(CompletionSuffix, StringComparison.Ordinal) ? entry[..^CompletionSuffix.Length] : entry;

    private static string[] Split(string text) => text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
}
