// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using Xunit.Sdk;
using Xunit.v3;

namespace Swarm.Tests;

/// <summary>
/// Adds the <c>Level</c> trait to each test and skips tests with unmet prerequisites. By default only the fast suite is discovered, so
/// <c>dotnet test</c> and IDEs run the same tests. Select another suite with <c>--filter-trait Level=Smoke</c>, or all of them with
/// <c>'Level=*'</c>.
/// </summary>
public sealed class LevelFramework : XunitTestFramework
{
    private const string Trait = "Level";

    private static readonly bool IsLevelNamed = Array.Exists(Environment.GetCommandLineArgs(), static argument =>
        argument.Contains($"{Trait}=", StringComparison.OrdinalIgnoreCase)
    );

    protected override ITestFrameworkDiscoverer CreateDiscoverer(Assembly assembly) =>
        new Discoverer(((XunitTestFrameworkDiscoverer)base.CreateDiscoverer(assembly)).TestAssembly);

    private sealed class Discoverer(IXunitTestAssembly assembly) : XunitTestFrameworkDiscoverer(assembly)
    {
        protected override ValueTask<bool> FindTestsForMethod(
            IXunitTestMethod testMethod,
            ITestFrameworkDiscoveryOptions discoveryOptions,
            Func<ITestCase, ValueTask<bool>> discoveryCallback
        )
        {
            LevelAttribute? named = AttributesOf<LevelAttribute>(testMethod).FirstOrDefault();
            string[] needs = [.. AttributesOf<NeedsAttribute>(testMethod).Reverse().SelectMany(static attribute => attribute.Needs)];
            if (named is null && needs.Any(static need => need != TestMachine.Linux))
            {
                throw new InvalidOperationException(
                    "A test in the fast suite cannot have prerequisites other than Linux. Add [Level(TestLevel.Long)], or remove [Needs]."
                );
            }

            TestLevel level = named?.Level ?? TestLevel.Fast;
            if (level != TestLevel.Fast && !IsLevelNamed)
            {
                return ValueTask.FromResult(true);
            }

            if (level == TestLevel.Fast)
            {
                // Any other prerequisites are inherited from the project and don't apply to fast tests.
                needs = [.. needs.Where(static need => need == TestMachine.Linux)];
            }
            else if (named is { IsPortable: false })
            {
                needs = [TestMachine.Linux, .. needs];
            }

            string? skipReason = TestMachine.FindMissingPrerequisite(needs);
            skipReason ??= TestSkipList.FindReason(testMethod.TestClass.Class, testMethod.MethodName);
            SlowAttribute? slow = TestSeeds.IsQuickRun ? AttributesOf<SlowAttribute>(testMethod).FirstOrDefault() : null;
            int rows = 0;
            return base.FindTestsForMethod(testMethod, discoveryOptions, found =>
            {
                rows++;
                if (slow is not null && !(slow.KeepFirstRow && rows == 1))
                {
                    return ValueTask.FromResult(true);
                }

                var test = (XunitTestCase)found;
                test.Traits[Trait] = [level.ToString()];
                if (skipReason is not null)
                {
                    Set(test, nameof(test.SkipReason), skipReason);
                }

                // Set a timeout so that a hung test is reported by name. Explicitly selected suites and seeds can take arbitrarily long.
                if (!IsLevelNamed && !TestSeeds.AreExplicit)
                {
                    // With random seeds, a simulation often does 20 times as much work.
                    TimeSpan limit = 2 * (TestSeeds.AreRandom ? TestLimits.LongRun : TestLimits.Hang);
                    Set(test, nameof(test.Timeout), (int)limit.TotalMilliseconds);
                }

                return discoveryCallback(test);
            });
        }

        // These setters are accessible only to xUnit's test case classes.
        private static void Set(XunitTestCase test, string property, object value) =>
            typeof(XunitTestCase).GetProperty(property)!.SetValue(test, value);

        private static IEnumerable<T> AttributesOf<T>(IXunitTestMethod test)
            where T : Attribute =>
            test
                .Method.GetCustomAttributes<T>()
                .Concat(test.TestClass.Class.GetCustomAttributes<T>())
                .Concat(test.TestClass.Class.Assembly.GetCustomAttributes<T>());
    }
}
