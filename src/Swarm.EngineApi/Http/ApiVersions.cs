// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Swarm.EngineApi.Http;

/// <summary>Negotiates the Engine API version, which a client selects in the path: <c>/v1.50/services</c>.</summary>
internal static class ApiVersions
{
    /// <summary>The newest supported version, and the default for unversioned requests.</summary>
    public static readonly Version Newest = new(1, 51);

    /// <summary>The oldest supported version.</summary>
    public static readonly Version Oldest = new(1, 24);

    /// <summary>Parses a path version made of digits and dots. Missing components default to 0.</summary>
    public static Version Parse(string text)
    {
        string[] numbers = text.Split('.');
        return new Version(ParseNumber(numbers[0]), numbers.Length > 1 ? ParseNumber(numbers[1]) : 0);
    }

    /// <summary>Determines the API version for a request.</summary>
    /// <param name="requested">The version in the path, or null if there is none.</param>
    /// <exception cref="EngineApiException">The version is too old or too new.</exception>
    public static Version Negotiate(string? requested)
    {
        Version version = requested is null ? Newest : Parse(requested);
        if (version < Oldest)
        {
            throw EngineApiException.BadRequest(
                $"client version {requested} is too old. Minimum supported API version is {Oldest}, please upgrade your client to a newer version"
            );
        }

        if (version > Newest)
        {
            throw EngineApiException.BadRequest($"client version {requested} is too new. Maximum supported API version is {Newest}");
        }

        return version;
    }

    // Treat a number that overflows as newer than any version.
    private static int ParseNumber(string digits)
    {
        if (digits.Length == 0)
        {
            return 0;
        }

        if (int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int number))
        {
            return number;
        }

        return int.MaxValue;
    }
}

/// <summary>Distinguishes version prefixes from other path segments that start with "v", such as <c>/volumes</c>.</summary>
internal sealed class ApiVersionConstraint : IRouteConstraint
{
    /// <summary>The name of this constraint in route patterns.</summary>
    public const string Name = "dockerversion";

    public bool Match(
        HttpContext? httpContext,
        IRouter? route,
        string routeKey,
        RouteValueDictionary values,
        RouteDirection routeDirection
    ) => values[routeKey] is string { Length: > 0 } text && text.All(static c => char.IsAsciiDigit(c) || c == '.');
}
