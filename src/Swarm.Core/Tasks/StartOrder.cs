// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>Startup dependencies between services, such as starting <c>web</c> only once <c>database</c> is ready. Thread-safe.</summary>
/// <remarks>
/// <para>A service is ready when at least one task is running and has passed its first health check, if any. A batch job is ready when its
/// current run has completed. Waiting tasks are prepared, including pulling their images, but not started.</para>
/// <para>A dependency marked with <see cref="TaskSettings.CompletionSuffix"/> is ready only when all of its tasks have completed
/// successfully. It also holds back updates, leaving the old tasks running in the meantime.</para>
/// </remarks>
internal static class StartOrder
{
    /// <summary>The maximum number of dependencies.</summary>
    internal const int MaxServices = 20;

    /// <inheritdoc cref="SwarmObjectExtensions.GetStartDependencies"/>
    internal static IReadOnlyList<string> GetServices(Annotations? annotations) =>
        annotations?.Labels.GetValueOrDefault(TaskSettings.StartAfterLabel) is { } text ? [.. Split(text).Select(GetName)] : [];

    /// <summary>Validates a service's start order label.</summary>
    /// <param name="annotations">The service's annotations, or null.</param>
    /// <exception cref="SwarmException">InvalidArgument: the label is invalid. The message describes the allowed values.</exception>
    internal static void Validate(Annotations? annotations)
    {
        if (annotations?.Labels.GetValueOrDefault(TaskSettings.StartAfterLabel) is not { } text)
        {
            return;
        }

        string[] names = [.. Split(text).Select(GetName)];
        SwarmException.Require(
            names.Length is > 0 and <= MaxServices && Array.TrueForAll(names, static n => ObjectNaming.IsServiceName(n)),
            $"invalid value \"{text}\" for label {TaskSettings.StartAfterLabel}: use 1 to {MaxServices} service names, separated by commas"
        );
        SwarmException.Require(
            !names.Contains(annotations!.Name, StringComparer.OrdinalIgnoreCase),
            $"service {annotations.Name} cannot start after itself: remove its name from the label {TaskSettings.StartAfterLabel}"
        );
    }

    private static string GetName(string entry) =>
        entry.EndsWith(TaskSettings.CompletionSuffix, StringComparison.Ordinal) ? entry[..^TaskSettings.CompletionSuffix.Length] : entry;

    internal static string[] Split(string text) => text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
}
