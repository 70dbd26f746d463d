// SPDX-License-Identifier: Apache-2.0
using Swarm.Guest;

namespace Swarm.Runtime.Docker.Guest;

/// <summary>The environment variables through which programs find the proxy.</summary>
internal static class ProxyVariables
{
    private const string JavaOptions = "JAVA_TOOL_OPTIONS";

    /// <summary>Returns a container's variables. The proxy's replace those of the image, but not those of the spec.</summary>
    public static List<string> AddTo(IList<string> spec, IList<string> image, string hostname)
    {
        string proxy = $"http://127.0.0.1:{GuestProtocol.ProxyPort}";
        string local = $"localhost,127.0.0.1,::1,0.0.0.0,{hostname}";

        // Programs disagree on which case they read.
        string[] variables =
        [
            $"HTTP_PROXY={proxy}",
            $"http_proxy={proxy}",
            $"HTTPS_PROXY={proxy}",
            $"https_proxy={proxy}",
            $"NO_PROXY={local}",
            $"no_proxy={local}",
            "NODE_USE_ENV_PROXY=1",
            $"YARN_HTTP_PROXY={proxy}",
            $"YARN_HTTPS_PROXY={proxy}",
        ];

        // This variable has other uses, so its value is kept. It goes last, where it takes precedence.
        string? given = image.Concat(spec).LastOrDefault(IsJavaOptions)?.Split('=', 2).ElementAtOrDefault(1);
        string java = $"{JavaOptions}={GetJavaOptions(hostname)} {given}".TrimEnd();
        return [.. variables.ExceptBy(spec.Select(GetName), GetName), java, .. spec.Where(static variable => !IsJavaOptions(variable))];
    }

    private static string GetJavaOptions(string hostname) =>
        string.Join(
            ' ',
            $"-Dhttp.proxyHost=127.0.0.1 -Dhttp.proxyPort={GuestProtocol.ProxyPort}",
            $"-Dhttps.proxyHost=127.0.0.1 -Dhttps.proxyPort={GuestProtocol.ProxyPort}",
            // Java adds the local addresses to this list.
            $"-Dhttp.nonProxyHosts={hostname}",
            // Without these, Maven 3.9 and later versions, respectively, ignore the properties above.
            "-Daether.connector.http.useSystemProperties=true",
            "-Daether.transport.apache.useSystemProperties=true"
        );

    private static bool IsJavaOptions(string variable) => GetName(variable) == JavaOptions;

    private static string GetName(string variable) => variable.Split('=', 2)[0];
}
