// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>
/// The services that must be ready before the tasks of another service start. Example: <c>web</c> starts after <c>database</c>.
/// Thread-safe.
/// </summary>
/// <remarks>
/// <para>A service is ready if at least one of its tasks is running. If the tasks have a health check, the first check must have succeeded. A
/// batch job is ready when its current run has completed. A task that waits is prepared, but not started: its image is on its node.</para>
/// <para>With <see cref="CompletionSuffix"/>, another service is ready when the work of all its tasks has ended without an error. Then updates
/// also wait: the tasks with the old spec continue.</para>
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class StartOrder
{
    /// <summary>
    /// The label with the names of the services, separated by commas. A task has the same label if it had to wait when it was created.
    /// </summary>
    public const string Label = "swarm.ext.v1.start-after";

    /// <summary>Follows the name of a service that must have completed, for example <c>migration:completed</c>.</summary>
    public const string CompletionSuffix = ":completed";

    /// <summary>The maximum number of names.</summary>
    internal const int MaxServices = 20;

    /// <inheritdoc cref="SwarmObjectExtensions.GetStartDependencies"/>
    internal static IReadOnlyList<string> GetServices(Annotations? annotations) =>
        LabelValues.Find(annotations, Label) is { } text ? [.. Split(text).Select(GetName)] : [];

    /// <summary>Gets whether another service must have completed, not only started.</summary>
    /// <param name="annotations">The annotations of a service, or null.</param>
    /// <param name="service">A name from <see cref="SwarmObjectExtensions.GetStartDependencies"/>.</param>
    /// <returns>True if the label has the name with <see cref="CompletionSuffix"/>.</returns>
    public static bool MustComplete(Annotations? annotations, string service) =>
        LabelValues.Find(annotations, Label) is { } text
        && Split(text).Contains(service + CompletionSuffix, StringComparer.OrdinalIgnoreCase);

    /// <summary>Validates the label of a service.</summary>
    /// <param name="annotations">The annotations of the service, or null.</param>
    /// <exception cref="SwarmException">InvalidArgument: the label has an invalid value. The message contains the valid values.</exception>
    internal static void Validate(Annotations? annotations)
    {
        if (LabelValues.Find(annotations, Label) is not { } text)
        {
            return;
        }

        string[] names = [.. Split(text).Select(GetName)];
        LabelValues.Require(
            names.Length is > 0 and <= MaxServices && Array.TrueForAll(names, static n => SwarmNames.IsServiceName(n)),
            $"the label {Label} is \"{text}\": use 1 to {MaxServices} names of services, separated by commas"
        );
        LabelValues.Require(
            !names.Contains(annotations!.Name, StringComparer.OrdinalIgnoreCase),
            $"service {annotations.Name} cannot start after itself: remove its name from the label {Label}"
        );
    }

    /// <summary>Creates the value of the label.</summary>
    /// <param name="services">The names of the services.</param>
    /// <returns>The names, separated by commas.</returns>
    public static string Format(IEnumerable<string> services) => string.Join(',', services);

    private static string GetName(string entry) =>
        entry.EndsWith(CompletionSuffix, StringComparison.Ordinal) ? entry[..^CompletionSuffix.Length] : entry;

    private static string[] Split(string text) => text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
}
