// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

public sealed class StartOrderTests
{
    [Theory]
    [InlineData("database", new[] { "database" })]
    [InlineData("database, cache", new[] { "database", "cache" })]
    public void GetServices_ValidLabel_HasTheNames(string text, string[] names)
    {
        StartOrder.Validate(Labelled(text));

        Assert.Equal(names, Labelled(text).GetStartDependencies());
        Assert.Equal(names, Labelled(string.Join(',', names)).GetStartDependencies());
    }

    [Fact]
    public void MustComplete_NameWithTheSuffix_IsTrue()
    {
        Annotations web = Labelled("database,migration:completed");
        StartOrder.Validate(web);

        Assert.Equal(["database", "migration"], web.GetStartDependencies());
        Assert.Equal((false, true), (TaskSettings.MustComplete(web, "database"), TaskSettings.MustComplete(web, "migration")));
    }

    [Theory]
    [InlineData("", "use 1 to 20 service names")]
    [InlineData("data base", "use 1 to 20 service names")]
    [InlineData("a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p,q,r,s,t,u", "use 1 to 20 service names")]
    [InlineData("database,WEB", "cannot start after itself")]
    [InlineData("web:completed", "cannot start after itself")]
    [InlineData("database:started", "use 1 to 20 service names")]
    public void Validate_InvalidLabel_SaysWhatIsValid(string text, string error) =>
        Assert.Contains(error, Assert.Throws<SwarmException>(() => StartOrder.Validate(Labelled(text))).Message, StringComparison.Ordinal);

    [Fact]
    public void GetServices_NoLabel_IsEmpty()
    {
        Assert.Empty(SwarmObjectExtensions.GetStartDependencies(null));
        Assert.Empty(new Annotations().GetStartDependencies());
    }

    private static Annotations Labelled(string text) => new() { Name = "web", Labels = { [TaskSettings.StartAfterLabel] = text } };
}
