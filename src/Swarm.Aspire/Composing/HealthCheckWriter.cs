// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text.Json.Nodes;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

namespace Swarm.Aspire.Composing;

/// <summary>Converts a resource's HTTP probe to a Docker health check, which runs as a command inside the container.</summary>
internal static class HealthCheckWriter
{
    // Uses whichever tool the image has: Alpine ships wget, and Debian ships bash. An HTTP error status fails the check, and the output is
    // shown to the user.
    private static readonly string Request = """
        url="http://127.0.0.1:$0$1";
        if command -v wget >/dev/null; then wget -q -O /dev/null "$url";
        elif command -v curl >/dev/null; then curl -sSf -o /dev/null "$url";
        elif command -v bash >/dev/null; then bash -c '
        exec 3<>/dev/tcp/127.0.0.1/$0 && printf "GET %s HTTP/1.0\r\nHost: localhost\r\n\r\n" "$1" >&3 &&
        read -r _ status _ <&3 && [ "$status" -lt 400 ] || { echo "status ${status:-unknown}"; exit 1; }
        ' "$0" "$1";
        else echo "the image needs wget, curl or bash for this check"; exit 1;
        fi || { echo "$url did not return a success status"; exit 1; }
        """.ReplaceLineEndings(" ");

    /// <summary>Generates a resource's health check.</summary>
    /// <returns>The <c>healthcheck</c> section, or null if the resource has no probe.</returns>
    public static JsonObject? Write(IResource resource, ApplicationServices services)
    {
        // Docker allows only one health check. Prefer the readiness probe, since the others can pass before the task is able to serve
        // requests.
        EndpointProbeAnnotation? probe = resource
            .Annotations.OfType<EndpointProbeAnnotation>()
            .OrderBy(static p => p.Type == ProbeType.Readiness ? 0 : 1)
            .FirstOrDefault();
        if (probe is null || services.FindEndpoint(probe.EndpointReference) is not { } endpoint)
        {
            return null;
        }

        string port = endpoint.Port.ToString(CultureInfo.InvariantCulture);
        string path = "/" + probe.Path.TrimStart('/');
        string[] test = ["CMD", "/bin/sh", "-c", Request, port, path];
        return new JsonObject
        {
            ["test"] = new JsonArray([.. test.Select(static word => JsonValue.Create(ValueWriter.Escape(word)))]),
            ["interval"] = FormatSeconds(probe.PeriodSeconds),
            ["timeout"] = FormatSeconds(probe.TimeoutSeconds),
            ["retries"] = probe.FailureThreshold,
            ["start_period"] = FormatSeconds(probe.InitialDelaySeconds),
        };
    }

    private static string FormatSeconds(int seconds) => seconds.ToString(CultureInfo.InvariantCulture) + "s";
}
